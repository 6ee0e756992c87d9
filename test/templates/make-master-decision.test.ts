import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { templateText } from '../../source/kubernetes/templates';
import { NODE_SHELLS } from '../support/shells';

/** A host that has joined, and has nothing of etcd. */
const NEW_HOST = {
  secret_has_init: 'yes',
  init_kind: 'none',
  cluster_kind: 'none',
  init_hidden: 'no',
  has_member_dir: 'no',
  has_wal: 'no',
  begun_attempt: '',
  attempt_with_data: '',
  peer_port_open: 'no',
  member_mounted: 'no',
};
const DATA = { has_member_dir: 'yes', has_wal: 'yes' };
const STAGED = { init_kind: 'waiting', cluster_kind: 'waiting' };
const INIT_POD = { init_kind: 'Pod', cluster_kind: 'waiting' };
const CLUSTER_POD = { cluster_kind: 'Pod' };
const HIDDEN = { init_hidden: 'yes' };
const FIRST_MASTER = { secret_has_init: 'no' };
const LISTENING = { peer_port_open: 'yes' };
const BEGAN_A1 = { begun_attempt: 'a1' };
const RAN_A1 = { ...BEGAN_A1, attempt_with_data: 'a1' };

// prettier-ignore
const TABLE = [
  // turn      the host                                 its facts                                          the decision
  ['wait',     'new',                                   {},                                                'stage-pods'],
  ['wait',     'the init pod runs',                     INIT_POD,                                          'stop-and-stage-pods'],
  ['wait',     'the cluster pod runs',                  { ...CLUSTER_POD, ...DATA },                       'keep-member'],
  ['wait',     'the first master',                      { ...FIRST_MASTER, ...INIT_POD },                  'stage-cluster-pod'],
  ['',         'the init pod runs',                     INIT_POD,                                          'stage-pods'],
  ['unknown',  'the init pod runs',                     INIT_POD,                                          'stage-pods'],

  ['start a1', 'new',                                   STAGED,                                            'begin-attempt'],
  ['start a1', 'it has begun, without data so far',     BEGAN_A1,                                          'continue-attempt'],
  ['start a1', 'it runs',                               { ...RAN_A1, ...DATA, ...INIT_POD, ...LISTENING }, 'continue-attempt'],
  ['start a1', 'its data is gone',                      RAN_A1,                                            'refuse-lost-data'],
  ['start a1', 'all of /var/lib/etcd is gone',          { attempt_with_data: 'a1' },                       'refuse-lost-data'],
  ['start a1', 'the first master',                      { ...FIRST_MASTER, ...DATA },                      'stage-cluster-pod'],
  ['start a2', 'a1 runs',                               { ...RAN_A1, ...DATA, ...INIT_POD, ...LISTENING }, 'stop-earlier-attempt'],
  ['start a2', 'a1 still listens',                      { ...RAN_A1, ...DATA, ...LISTENING },              'await-earlier-attempt'],
  ['start a2', 'the port was not observed',             { ...DATA, peer_port_open: 'unknown' },            'await-earlier-attempt'],
  ['start a2', 'a disk is mounted in the data',         { ...DATA, member_mounted: 'yes' },                'refuse-mounted-disk'],
  ['start a2', 'the mounts were not observed',          { ...DATA, member_mounted: 'unknown' },            'refuse-mounted-disk'],
  ['start a2', 'a1 has ended',                          { ...RAN_A1, ...DATA },                            'begin-attempt'],
  ['start a2', "a1's data is gone",                     RAN_A1,                                            'begin-attempt'],
  ['start a2', 'the cluster pod runs',                  { ...CLUSTER_POD, ...DATA },                       'keep-member'],
  ['start a2', 'the manifest is hidden',                { ...HIDDEN, ...DATA },                            'keep-member'],
  ['start ',   'new',                                   {},                                                'refuse-unnamed-attempt'],
  ['start a/', 'it has data',                           DATA,                                              'refuse-unnamed-attempt'],

  ['vote a1',  'it runs',                               { ...RAN_A1, ...DATA, ...INIT_POD },               'continue-attempt'],
  ['vote a1',  'it has no data',                        BEGAN_A1,                                          'refuse-lost-data'],
  ['vote a2',  'it has the data of a1',                 { ...RAN_A1, ...DATA },                            'refuse-lost-data'],

  ['cluster',  'the cluster pod runs',                  { ...CLUSTER_POD, ...DATA },                       'keep-member'],
  ['cluster',  'both pods run',                         { ...INIT_POD, ...CLUSTER_POD, ...DATA },          'stop-init-pod'],
  ['cluster',  'both pods run, without data',           { ...INIT_POD, ...CLUSTER_POD },                   'stop-init-pod'],
  ['cluster',  'the cluster pod has no log',            { ...CLUSTER_POD, has_member_dir: 'yes' },         'refuse-lost-data'],
  ['cluster',  'the pods are not swapped yet',          { ...INIT_POD, ...DATA },                          'keep-member'],
  ['cluster',  'only the init pod is staged',           { init_kind: 'waiting', ...DATA },                 'keep-member'],
  ['cluster',  'only the cluster pod is staged',        { cluster_kind: 'waiting', ...DATA },              'keep-member'],
  ['cluster',  'the manifest is hidden, without data',  { ...HIDDEN, ...CLUSTER_POD },                     'keep-member'],
  ['cluster',  'the manifests are gone',                DATA,                                              'restore-cluster-pod'],
  ['cluster',  "the first master's manifests are gone", { ...FIRST_MASTER, ...DATA },                      'restore-cluster-pod'],
  ['cluster',  'the manifests and the log are gone',    { has_member_dir: 'yes' },                         'refuse-lost-data'],

  ['out',      'the init pod runs',                     INIT_POD,                                          'stop-removed-member'],
  ['out',      'the cluster pod runs',                  CLUSTER_POD,                                       'stop-removed-member'],
  ['out',      'the manifest is hidden',                HIDDEN,                                            'stop-removed-member'],
  ['out',      'etcd still listens',                    LISTENING,                                         'await-removed-member'],
  ['out',      'the port was not observed',             { peer_port_open: 'unknown' },                     'await-removed-member'],
  ['out',      'etcd has ended',                        { ...STAGED, ...DATA },                            'report-out'],
] as const;

describe.each(NODE_SHELLS)('the decision about etcd, in %s', shell => {
  it.each(TABLE)('for the turn "%s": %s', (turn, _, facts, decision) => {
    const [file = '', ...words] = shell.split(' ');
    // Without a PATH or other variables, the script can use only the facts.
    const script = `set -u\n${templateText('make-master/etcd-decision.sh')}decide_etcd 2>&1`;
    const env = { PATH: '/nonexistent', ...NEW_HOST, ...facts, turn };
    expect(execFileSync(file, [...words, '-c', script], { env, encoding: 'utf8' })).toBe(`${decision}\n`);
  });
});
