import type { Desired } from '../../changes/desired';
import { write } from '../../engine/change';
import { BOOTSTRAP_CONF, STATE } from '../../hosts/paths';
import { templateText } from '../../kubernetes/templates';
import { unitFile } from '../shared/timer';

export const REFUSED_PATH = 'kube-el7-install-refused.path';
const SCRIPT = `${STATE}/refused-join.sh`;
const UNIT = `/etc/systemd/system/${REFUSED_PATH}`;

/** Lets an operator repeat a `kubeadm join` that was refused. kubeadm has bootstrap-kubelet.conf only while it joins. */
export function refusedJoin(): readonly Desired[] {
  const what = 'Remove what a refused kubeadm join has left';
  return [
    write(SCRIPT, templateText('refused-join.sh'), 0o700),
    unitFile(UNIT, what, [
      '[Path]',
      `PathChanged=${BOOTSTRAP_CONF}`,
      '[Install]',
      'WantedBy=multi-user.target',
    ]),
    unitFile(UNIT.replace(/path$/, 'service'), what, ['[Service]', `ExecStart=/bin/sh ${SCRIPT}`]),
  ];
}
