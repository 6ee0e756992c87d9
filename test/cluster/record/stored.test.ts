import { describe, expect, it } from 'vitest';
import { storedFor } from '../../../source/cluster/record/stored';
import { FakeHost } from '../../support/fake-host';

const ACCESS = { address: '10.0.0.1', caFile: '/ca', certFile: '/cert', keyFile: '/key' };
const encoded = (text: string): string => Buffer.from(text).toString('base64');
const secret = JSON.stringify({ data: { address: encoded('10.0.0.2') } });

/** An API server that refuses the first `times` connections. */
function silentFor(times: number, status = 200): { readonly host: FakeHost; readonly asked: () => number } {
  let asked = 0;
  const host = new FakeHost().respond(/secrets\/kube-el7-install-master-master2$/, () => {
    asked += 1;
    if (asked <= times) return { error: 'connect ECONNREFUSED' };
    return { status, headers: {}, body: secret, roundTripMs: 1 };
  });
  return { host, asked: () => asked };
}

describe('reading the Secret of a master in a step', () => {
  it('retries while the API server does not answer', async () => {
    const { host, asked } = silentFor(9);
    expect((await storedFor(host, ACCESS, 'master2', 0))?.address).toBe('10.0.0.2');
    expect(asked()).toBe(10);
  });

  it('fails, instead of returning nothing, if the API server never answers', async () => {
    const { host } = silentFor(10);
    await expect(storedFor(host, ACCESS, 'master2', 0)).rejects.toMatchObject({
      report: { code: 'cluster-silent', seen: ['connect ECONNREFUSED'] },
    });
  });

  it('returns nothing if the Secret does not exist', async () => {
    const { host, asked } = silentFor(0, 404);
    expect(await storedFor(host, ACCESS, 'master2', 0)).toBeUndefined();
    expect(asked()).toBe(1);
  });
});
