import { describe, expect, it } from 'vitest';
import { etcdLogCause } from '../../../source/cluster/causes/etcd-log';
import { explain, withEvidence } from '../../../source/cluster/causes/evidence';
import { dockerRuntime } from '../../../source/runtime/docker';
import { FakeHost } from '../../support/fake-host';

const AT = '2026-11-30 12:57:50.47';
const OLD_CLIENT =
  'E1130 12:57:50.470000 1 authentication.go:53] Unable to authenticate the request due to an error: x509: certificate has expired or is not yet valid';

describe('a line that a healthy program logs', () => {
  it("is no damaged image: the kubelet's attempt to measure a removed container", async () => {
    const host = new FakeHost().answer(
      /^journalctl/,
      'E1130 12:57:50.470000 1 fsHandler.go:118] failed to collect filesystem stats - rootDiskErr: could not stat "/var/lib/docker/overlay2/ab/diff" to get inode usage: stat /var/lib/docker/overlay2/ab/diff: no such file or directory',
    );
    const failure = { code: 'timed-out', message: 'It took too long.' };
    expect(await withEvidence(host, failure, [])).toEqual(failure);
  });

  it("is no cause: an error from the kubelet's start, long before the failure", async () => {
    const old =
      'E1130 12:57:50.470000 1 reflector.go:138] dial tcp 10.0.0.100:6443: connect: no route to host';
    const host = new FakeHost().answer(/^journalctl/, ({ args }) =>
      args.includes('--since=-2min') ? '' : old,
    );
    const failure = { code: 'timed-out', message: 'It took too long.' };
    expect(await withEvidence(host, failure, [])).toEqual(failure);
  });

  it('is no fault of the registry: a port scan of etcd', () => {
    const error = 'tls: first record does not look like a TLS handshake';
    expect(
      explain([`${AT} I | embed: rejected connection from "10.0.0.9:5" (error "${error}")`], dockerRuntime),
    ).toBeUndefined();
    expect(explain([`Get https://r:5000/v2/: ${error}`], dockerRuntime)?.hint).toContain(
      'DOCKER_REGISTRY_PLAIN_HTTP',
    );
  });

  it("hides no other cause: another client's expired certificate", () => {
    expect(explain([OLD_CLIENT, 'Error: unknown flag: --port'], dockerRuntime)?.message).toContain('flags');
    expect(explain([OLD_CLIENT], dockerRuntime)?.message).toContain('certificate');
  });

  it("does not hide etcd's own cause: a refused connection", () => {
    const lines = [
      'dial tcp 10.0.0.3:2380: connect: connection refused',
      `${AT} E | rafthttp: request cluster ID mismatch (got 1 want 2)`,
    ];
    expect(explain(lines, dockerRuntime)?.message).toContain('different clusters');
  });

  it('is no lack of data: one peer that does not answer a joining member', () => {
    const log = `${AT} W | etcdserver: could not get cluster response from https://10.0.0.3:2380: EOF`;
    expect(etcdLogCause(log)).toBeUndefined();
  });
});

it('a running etcd whose last line is about the lock of its database still waits for it', () => {
  const waits = '{"level":"info","msg":"db file is flocked by another process, or taking too long"}';
  expect(explain(['etcd-cluster: Up 2 minutes', waits], dockerRuntime)?.message).toContain(
    'another etcd process',
  );
  expect(explain([waits, '{"level":"info","msg":"opened backend db"}'], dockerRuntime)).toBeUndefined();
});

it('an unknown flag of etcd is no damage, whatever its name', () => {
  const log = 'flag provided but not defined: -experimental-backend-bbolt-freelist-type';
  expect(etcdLogCause(log)).toMatchObject({ code: 'etcd-flag', damaged: false });
});
