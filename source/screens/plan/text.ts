import type { ShownValue } from '../../engine/event';
import { count } from '../../engine/format';
import type { Settings } from '../../inputs/settings';
import type { Plan } from '../../installer';
import { changesIn } from './tree';
import { usesKeepalived } from '../../inputs/vip-mode';

/** "9 stages, 47 changes; 3 of 31 steps need no change", and the time that a new cluster takes. */
export function planTitle({ stages, steps }: Plan): string {
  if (steps.length === 0) return 'This plan has no steps';
  const changes = steps.reduce((sum, step) => sum + changesIn(step.changes), 0);
  const satisfied = steps.filter(step => step.changes.length === 0).length;
  const creates = steps.some(({ id, changes: own }) => id === 'kubeadm-init' && own.length > 0);
  const done = satisfied === 0 ? '' : `; ${satisfied} of ${count(steps.length, 'step')} need no change`;
  return changes === 0
    ? 'Nothing to change: every step is up to date'
    : `${count(stages.length, 'stage')}, ${count(changes, 'change')}${done}${creates ? '; takes a few minutes' : ''}`;
}

/** The VIP and how it is provided, and the other hosts that become masters; nothing for a single master without a VIP. */
export function topologyText(settings: Settings | undefined): string {
  const { vip, others = [], ssh } = settings ?? {};
  const names = others.map(({ hostname }) => hostname).join(', ');
  const parts = [
    ...(vip === undefined
      ? []
      : [`VIP ${vip.endpoint} by ${usesKeepalived(vip) ? 'keepalived' : 'a load balancer'}`]),
    ...(names === ''
      ? []
      : [`masters that ${ssh === undefined ? 'join later' : 'are joined over ssh'}: ${names}`]),
  ];
  return parts.join(' · ');
}

/** Values that were set explicitly come first, because they are the most interesting ones. */
export function valuesText(values: readonly ShownValue[]): string {
  const overridden = values.filter(({ source }) => source !== 'default');
  const text = [...overridden, ...values.filter(({ source }) => source === 'default')]
    .map(({ name, value, source }) => `${name} ${value} (${source})`)
    .join(' · ');
  return `Values: ${text}`;
}
