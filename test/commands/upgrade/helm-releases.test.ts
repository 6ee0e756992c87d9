import { gzipSync } from 'node:zlib';
import { beforeAll, expect, it } from 'vitest';
import { helmReleases } from '../../../source/commands/upgrade/helm-releases';
import { settingsAt } from '../../../source/inputs/settings-at';
import { answer } from '../../support/http-answer';
import { certified } from '../certs/certified';
import { UpgradeHost } from './upgrade-host';

let installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

const OLD = '---\n# Source: a\napiVersion: "extensions/v1beta1"\nkind: Ingress\n';
const NEW =
  '---\napiVersion: networking.k8s.io/v1\nkind: Ingress\n---\napiVersion: batch/v1beta1\nkind: CronJob\n';
const packed = bytes => gzipSync(bytes).toString('base64');
const helm3 = (name, manifest) => ({
  metadata: { name: `sh.helm.release.v1.${name}.v1`, namespace: 'shop', labels: { name } },
  data: { release: Buffer.from(packed(JSON.stringify({ manifest }))).toString('base64') },
});
const field = (number, text) => Buffer.from([(number << 3) | 2, text.length, ...Buffer.from(text)]);
const tiller = (name, manifest) => ({
  metadata: { name: `${name}.v1`, namespace: 'kube-system', labels: { NAME: name } },
  data: { release: packed(Buffer.concat([field(1, name), field(3, OLD), field(5, manifest)])) },
});

const SECRETS = /secrets\?labelSelector=owner%3Dhelm/;
const cluster = () =>
  new UpgradeHost(installed).respond(/\?labelSelector=(owner|OWNER)/, answer({ items: [] }));
const check = (host, version = '1.22.17') => helmReleases(settingsAt(installed.settings, version)).run(host);

it('names the releases of Helm 3 and of tiller whose manifest has a removed API version', async () => {
  const host = cluster()
    .respond(SECRETS, ({ url }) =>
      url.endsWith('continue=next')
        ? answer({ items: [helm3('web', OLD)] })
        : answer({ metadata: { continue: 'next' }, items: [helm3('fine', NEW)] }),
    )
    .respond(/configmaps\?labelSelector=OWNER/, answer({ items: [tiller('db', OLD), tiller('ok', NEW)] }));
  expect((await check(host)).map(({ message }) => message.split(': ')[1])).toEqual([
    'shop/web (Ingress in extensions/v1beta1) and kube-system/db (Ingress in extensions/v1beta1)',
  ]);
  expect(await check(host, '1.21.14')).toMatchObject([{ level: 'ok' }]);
});

it.each([
  ['the list times out', { error: 'timeout' }],
  ['a release is damaged', answer({ items: [{ ...helm3('web', OLD), data: { release: 'AAAA' } }] })],
])('gives no all-clear if %s', async (_, secrets) => {
  expect(await check(cluster().respond(SECRETS, secrets))).toMatchObject([{ code: 'not-checked' }]);
});
