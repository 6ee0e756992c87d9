import { execFileSync } from 'node:child_process';
import { dump } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { flagsIn, manifestCopies } from '../../source/cluster/manifest-edits';
import { waitingText } from '../../source/commands/restore/data';
import { APISERVER_MANIFEST } from '../../source/hosts/paths';
import { isPodManifest, OWN_ETCD, withLocalEtcd } from '../../source/kubernetes/etcd-manifests';
import { passwordIn, settingsOnly } from '../../source/kubernetes/keepalived';
import { MARK_ANNOTATION, markIn, markingScript, withMark } from '../../source/kubernetes/renewal-mark';
import { etcdQuotaIn } from '../../source/kubernetes/timings';
import { fromYaml } from '../../source/kubernetes/yaml';
import { FakeHost } from '../support/fake-host';

const MARK = '20270101T000000Z';
const command = [
  'kube-apiserver',
  '--etcd-servers=https://10.0.0.2:2379',
  '--quota-backend-bytes=8589934592',
];

function pod(annotations?: object): object {
  const metadata = { ...(annotations && { annotations }), name: 'kube-apiserver' };
  return { kind: 'Pod', metadata, spec: { containers: [{ command }] } };
}

/** How operators and their tools write the same pod. */
const LAYOUTS: Readonly<Record<string, (pod: object) => string>> = {
  'as kubeadm writes it': one => dump(one),
  'indented by four': one => dump(one, { indent: 4 }),
  'with CRLF': one => dump(one).replace(/\n/g, '\r\n'),
  'with comments': one => dump(one).replace(/\n/g, ' # why\n# - --etcd-servers=old\n'),
  'with quotes': one => dump(one).replace(/(: |- )([^\s:]\S*[^\s:])$/gm, '$1"$2"'),
};

describe.each(Object.entries(LAYOUTS))('a manifest %s', (_, written) => {
  const manifest = written(pod());

  it.each([undefined, { site: 'x' }])('gets a mark beside the annotations %j, and nothing else', others => {
    const marked = withMark(withMark(written(pod(others)), '20260101T000000Z'), MARK);
    expect(fromYaml(marked)).toEqual([pod({ ...others, [MARK_ANNOTATION]: MARK })]);
    expect(markIn(marked)).toBe(MARK);
  });

  it('gets it from sed too', () => {
    const input = withMark(written(pod({ site: 'x' })), '20260101T000000Z');
    const marked = execFileSync('sed', [markingScript(MARK)], { input, encoding: 'utf8' });
    expect(fromYaml(marked)).toEqual([pod({ site: 'x', [MARK_ANNOTATION]: MARK })]);
  });

  it('has its flags read and changed', () => {
    expect(etcdQuotaIn(manifest)).toBe(2 ** 33);
    expect(flagsIn(withLocalEtcd(manifest)).get('etcd-servers')).toBe(OWN_ETCD);
  });

  it('is a pod, until it is made to wait', () => {
    expect([manifest, waitingText(manifest)].map(isPodManifest)).toEqual([true, false]);
  });

  it('is found as a backup copy', async () => {
    const host = new FakeHost({ [APISERVER_MANIFEST]: dump(pod()), [`${APISERVER_MANIFEST}.bak`]: manifest });
    expect(await manifestCopies(host)).toEqual(['kube-apiserver.yaml.bak']);
  });
});

it.each([JSON.stringify(pod()), dump(pod({ site: 'x' }), { flowLevel: 2 })])(
  'a manifest in flow style is read, but not marked: %s',
  manifest => {
    expect(flagsIn(manifest).get('quota-backend-bytes')).toBe('8589934592');
    expect(withMark(manifest, MARK)).toBe(manifest);
  },
);

it('a flag may have its value in the next item, and a key may repeat', () => {
  const manifest = `kind: Pod\n${dump(pod()).replace(/( +- )(--quota-backend-bytes)=(\d+)/, '$1$2\n$1"$3"')}`;
  expect([etcdQuotaIn(manifest), flagsIn(manifest).get('quota-backend-bytes')]).toEqual([
    2 ** 33,
    '8589934592',
  ]);
});

it("comments in keepalived's template are not settings", () => {
  expect(passwordIn('  ! auth_pass old\n  # auth_pass older\n  auth_pass new\n')).toBe('new');
  expect(settingsOnly('\tvirtual_router_id   77 # was 51\n')).toBe(' virtual_router_id 77\n');
});
