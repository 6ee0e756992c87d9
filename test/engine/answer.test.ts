import { describe, expect, it } from 'vitest';
import { reasonIn, sentenceOf } from '../../source/engine/answer';

describe('the one-line summary of a response', () => {
  it.each([
    ['', undefined],
    ['  \n', undefined],
    ['one\ntwo\n', 'two'],
    [
      '{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"nodes \\"m2\\" not found","reason":"NotFound","code":404}',
      'nodes "m2" not found: NotFound',
    ],
    ['{"health":"false","reason":"RAFT NO LEADER"}', 'RAFT NO LEADER'],
    ['{"health":"false"}', 'health: false'],
    [
      '{"error":"etcdserver: no leader","message":"etcdserver: no leader","code":14}',
      'etcdserver: no leader',
    ],
    [
      '{"errors":[{"code":"UNAUTHORIZED","message":"authentication required","detail":[]}]}',
      /authentication required/,
    ],
    [
      '{"level":"warn","ts":"2026-11-30T12:00:00Z","msg":"retrying of unary invoker failed","error":"rpc error: code = Unavailable"}',
      'retrying of unary invoker failed: rpc error: code = Unavailable',
    ],
    [
      '{"digest":"ab","complete":false,"missing":[],"did":"waits for its turn","at":"12:00"}',
      'waits for its turn',
    ],
    ['{"items":[{"a":1}]}', 'an answer without a message'],
    ['[]', 'an empty list'],
    ['HTTP 500: {"message":"boom"}', 'HTTP 500: boom'],
    ['<!DOCTYPE html><html><head><title> Log in </title></head></html>', 'an HTML page, "Log in"'],
    ['<html>\n<body>x</body>', 'an HTML page'],
    [
      '<?xml version="1.0"?>\n<!DOCTYPE html>\n<html><title>Gateway</title></html>',
      'an HTML page, "Gateway"',
    ],
    [
      '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>',
      'Access Denied.',
    ],
    ['<h1>Forbidden</h1>', 'an HTML page, "Forbidden"'],
    [
      '[+]ping ok\n[-]etcd failed: reason withheld\n[+]a ok\nhealthz check failed',
      'healthz check failed: etcd',
    ],
    [
      'E1222 10:00:00.000000   12345 memcache.go:265] "Unhandled Error" err="no \\"x\\""',
      'Unhandled Error: no "x"',
    ],
    ['{"cut off', '{"cut off'],
  ])('is extracted from %j', (text, expected) => {
    if (expected instanceof RegExp) expect(sentenceOf(text)).toMatch(expected);
    else expect(sentenceOf(text)).toBe(expected);
  });

  it('is one line, and is truncated if it is long', () => {
    expect(sentenceOf(`{"message":"a\\nb${'x'.repeat(500)}"}`)).toMatch(/^a bx{397}…$/);
  });
});

describe("the reason for a program's failure", () => {
  it('is the last line that reports an error, even if other lines follow', () => {
    expect(
      reasonIn(['Error response from daemon: manifest unknown', 'usage: docker pull NAME', 'see --help']),
    ).toBe('Error response from daemon: manifest unknown');
    expect(reasonIn(['first', 'second'])).toBe('second');
    const advice = 'To see the stack trace of this error execute with --v=5 or higher';
    expect(reasonIn(['error execution phase certs: no space left', advice])).toMatch(
      /^error execution phase/,
    );
    const checks = ['\t[ERROR Port-10250]: Port 10250 is in use', '\t[ERROR Swap]: running with swap on'];
    expect(reasonIn(['Some fatal errors occurred:', ...checks, advice])).toBe(
      'Port 10250 is in use; running with swap on',
    );
    expect(reasonIn(['', ' '])).toBeUndefined();
  });

  it.each([
    [
      'Transaction check error:\n  installing package docker-ce needs 33MB on the / filesystem\n\nError Summary\n-------------\nDisk Requirements:\n  At least 33MB more space needed on the / filesystem.',
      'Transaction check error: installing package docker-ce needs 33MB on the / filesystem',
    ],
    [
      'http://r/kubelet.rpm: [Errno 12] Timeout on http://r/kubelet.rpm\nTrying other mirror.\n\n\nError downloading packages:\n  kubelet-1.20.2: [Errno 256] No more mirrors to try.',
      'http://r/kubelet.rpm: [Errno 12] Timeout on http://r/kubelet.rpm',
    ],
    [
      'http://r/kubelet.rpm: [Errno -1] Package does not match intended download.\nTrying other mirror.\n\n\nError downloading packages:\n  kubelet-1.20.2: [Errno 256] No more mirrors to try.',
      'http://r/kubelet.rpm: [Errno -1] Package does not match intended download.',
    ],
    [
      'error: unpacking of archive failed on file /usr/bin/kubelet;5f: cpio: write\n  Verifying  : kubelet 1/3\n\nFailed:\n  kubelet.x86_64 0:1.20.2-0\n\nComplete!',
      'error: unpacking of archive failed on file /usr/bin/kubelet;5f: cpio: write',
    ],
    [
      '  Installing : a-1.x86_64 1/9\ngroupadd: cannot lock /etc/group; try again later.\nerror: %pre(a-1.x86_64) scriptlet failed, exit status 10\nError in PREIN scriptlet in rpm package a-1.x86_64\n  Verifying  : a-1.x86_64 1/9\n\nFailed:\n  a.x86_64 0:1\n\nComplete!',
      'groupadd: cannot lock /etc/group; try again later.',
    ],
    [
      'Error in PREIN scriptlet in rpm package a-1\n/var/tmp/rpm-tmp.LDCPp9: line 10: 14553 Segmentation fault\nerror: %pre(a-1) scriptlet failed, exit status 139',
      '/var/tmp/rpm-tmp.LDCPp9: line 10: 14553 Segmentation fault',
    ],
    [
      'Installing : a-1 1/9\nerror: %pre(a-1) scriptlet failed, exit status 1\nError in PREIN scriptlet in rpm package a-1\nComplete!',
      'error: %pre(a-1) scriptlet failed, exit status 1',
    ],
    [
      'error: unpacking of archive failed on file /usr/bin/a;5f: cpio: rename\nwarning: %post(b-1) scriptlet failed, exit status 1\nNon-fatal POSTIN scriptlet failure in rpm package b-1',
      'error: unpacking of archive failed on file /usr/bin/a;5f: cpio: rename',
    ],
  ])('is the reason that yum gives, not the heading above it: %#', (output, reason) => {
    expect(reasonIn(output.split('\n'))).toBe(reason);
  });

  it.each([
    [
      '\t[ERROR FileAvailable--etc-kubernetes-kubelet.conf]: /etc/kubernetes/kubelet.conf already exists\n[preflight] If you know what you are doing, you can make a check non-fatal with `--ignore-preflight-errors=...`',
      '/etc/kubernetes/kubelet.conf already exists',
    ],
    [
      'time="2024-01-01T10:00:00Z" level=fatal msg="pulling image: failed to resolve reference \\"r/x:1\\": not found"',
      'pulling image: failed to resolve reference "r/x:1": not found',
    ],
    ['FATA[0002] connect endpoint: context deadline exceeded', 'connect endpoint: context deadline exceeded'],
    [
      'error when evicting pods/"x" -n "default" (will retry after 5s): Cannot evict pod as it would violate the pod\'s disruption budget.\nThere are pending pods in node "w1" when an error occurred: error when evicting pods/"x" -n "default": global timeout reached: 1m0s\npod/x\nerror: unable to drain node "w1", aborting command...',
      'error when evicting pods/"x" -n "default" (will retry after 5s): Cannot evict pod as it would violate the pod\'s disruption budget.',
    ],
    [
      'mount: wrong fs type, bad option, bad superblock on /dev/sdb1,\n       missing codepage or helper program, or other error',
      'mount: wrong fs type, bad option, bad superblock on /dev/sdb1,',
    ],
    [
      'gzip: stdin: unexpected end of file\ntar: Unexpected EOF in archive\ntar: Error is not recoverable: exiting now',
      'tar: Unexpected EOF in archive',
    ],
    [
      'tar: Exiting with failure status due to previous errors',
      'tar: Exiting with failure status due to previous errors',
    ],
  ])('is the reason that other programs give, not the advice below it: %#', (output, reason) => {
    expect(reasonIn(output.split('\n'))).toBe(reason);
  });
});
