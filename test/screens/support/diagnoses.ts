import type {
  Diagnosis,
  ExaminedMember,
  MemberCondition,
  RestoreSource,
} from '../../../source/cluster/diagnosis';

/** An examined member: healthy by default. */
export function examinedMember(
  name: string,
  condition: MemberCondition = 'healthy',
  more: Partial<ExaminedMember> = {},
): ExaminedMember {
  const healthy = { healthy: condition === 'healthy' };
  return {
    ...healthy,
    name,
    address: `10.160.24.1${name.slice(-1)}`,
    role: 'voter',
    id: `91bc3c398fb3c14${name.slice(-1)}`,
    condition,
    detail: condition === 'healthy' ? 'ok' : '',
    ...(condition === 'healthy' ? { roundTripMs: 1.2 } : {}),
    ...more,
  };
}

const one = examinedMember('master1', 'healthy', { role: 'leader' });
const three = examinedMember('master3', 'healthy', { roundTripMs: 1.9 });

function diagnosis(more: Partial<Diagnosis> & Pick<Diagnosis, 'verdict' | 'summary' | 'members'>): Diagnosis {
  return {
    cluster: '10.160.24.100',
    here: 'master1',
    quorum: ['now 2 of 3 voters, quorum 2'],
    readd: [],
    willDo: [],
    ...more,
  };
}

export const whole = diagnosis({
  verdict: 'whole',
  summary: 'All 3 etcd members are healthy: quorum 2 of 3, may lose 1.',
  quorum: ['now 3 of 3 voters, quorum 2'],
  members: [one, examinedMember('master2'), three],
});

/** master2's host is off. */
export const gone = diagnosis({
  verdict: 'wait',
  summary: 'master2 is unavailable: connect EHOSTUNREACH 10.160.24.12:2379. The other masters keep running.',
  hint: 'If the host comes back with its disk, there is nothing to do. If it is lost for good, set up a new one with the same name, run `kube-el7-install prepare` there, join it with the command that `kube-el7-install join-command` prints here, and check again.',
  members: [
    one,
    examinedMember('master2', 'unreachable', { detail: 'connect EHOSTUNREACH 10.160.24.12:2379' }),
    three,
  ],
});

/** A new host has joined under its name. */
export const replaced = diagnosis({
  verdict: 'readd',
  summary: 'master2 was replaced: same name, new address 10.160.24.32.',
  quorum: [
    'now 2 of 3 voters, quorum 2',
    'after remove 2 of 2, quorum 2',
    'after add 3 of 3, quorum 2, may lose 1',
  ],
  readd: ['master2'],
  willDo: [
    'save a snapshot of etcd on master1 and master3, and verify it',
    'remove master2 (91bc3c398fb3c142) from etcd',
    'move old data on master2 aside',
    'add master2 as a learner',
    'start it, and promote it to a voter once it has caught up',
    'update the address on all masters, one at a time: certificates, keepalived',
  ],
  members: [
    one,
    examinedMember('master2', 'address-changed', {
      detail: 'its node now has the address 10.160.24.32',
      newAddress: '10.160.24.32',
    }),
    three,
  ],
});

export const refused = diagnosis({
  verdict: 'refused',
  summary:
    'Removing master2 would leave 1 healthy of 2 voters, and the quorum is 2: etcd would accept no more writes.',
  hint: 'This is possible as soon as master3 is healthy again. Then check again.',
  members: [
    one,
    examinedMember('master2', 'wiped', { detail: "its node has joined, but etcd's data is gone" }),
    examinedMember('master3', 'clock-off', { detail: 'its clock is 3604 s ahead of that of master1' }),
  ],
});

const own: RestoreSource = {
  id: 'member',
  revision: 5123,
  time: '2026-03-02T02:41:07Z',
  bytes: 20_971_520,
  loss: 'Kept: everything that etcd on master1 ever received, up to revision 5123 of 2026-03-02T02:41:07Z. Lost: what master2 and master3 committed without it, for example just before the failure; how much is not known here.',
};

export const snapshot: RestoreSource = {
  id: '/var/lib/kube-el7-install/snapshots/20260302T011000Z-before-master3.db',
  revision: 4711,
  time: '2026-03-02T01:10:00Z',
  bytes: 18_000_000,
  loss: "Lost: everything after revision 4711 (2026-03-02T01:10:00Z): at least 412 changes, because this host's own etcd has revision 5123.",
};

/** Two of three are gone. */
export const lost = diagnosis({
  verdict: 'quorum-lost',
  summary: "1 of etcd's 3 voters is left, and the quorum is 2: etcd accepts no writes until more are back.",
  hint: 'If master2 and master3 can come back with their disks, bring them back: then nothing is lost. Only if they are lost for good, restore the cluster from the remaining data.',
  quorum: ['now 0 of 3 voters, quorum 2'],
  members: [
    examinedMember('master1', 'healthy', { detail: 'ok' }),
    examinedMember('master2', 'unreachable', { detail: 'connect EHOSTUNREACH 10.160.24.12:2379' }),
    examinedMember('master3', 'unreachable', { detail: 'connect ETIMEDOUT 10.160.24.13:2379' }),
  ],
  sources: [own, snapshot],
});

/** A restore was started and interrupted, and the other members are back. */
export const back = diagnosis({
  verdict: 'give-up',
  mayGiveUp: true,
  summary: 'A restore of etcd was started here and has replaced nothing, and master2 and master3 are back.',
  hint: 'Aborting it loses no data, and what it has saved is kept. Afterwards, check whether all members are healthy.',
  willDo: [
    "restore etcd's manifest, which was hidden, with the data that etcd has here",
    'start the control plane here again, unchanged',
    'remove the copies that the restore has made, and its record',
  ],
  members: [
    examinedMember('master1', 'unreachable', { detail: 'connect ECONNREFUSED 10.160.24.11:2381' }),
    examinedMember('master2', 'healthy', { role: 'leader' }),
    examinedMember('master3'),
  ],
});
