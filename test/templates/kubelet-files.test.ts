import { execFileSync } from 'node:child_process';
import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ETCD_INIT_MANIFEST, RESTORE, STATIC_PODS } from '../../source/hosts/paths';
import { templateText } from '../../source/kubernetes/templates';
import { temporaryDirectory } from '../support/temporary-directory';

type Files = Readonly<Record<string, string>>;

const CURRENT = 'kubelet-client-current.pem';
const LATEST = 'kubelet-client-2027.pem';

/** The files in a folder after the script. */
function after(action: string, files: Files, path = 'var/lib/kubelet/pki', elsewhere?: string): Files {
  const ROOT = temporaryDirectory();
  if (elsewhere !== undefined) {
    mkdirSync(dirname(join(ROOT, elsewhere)), { recursive: true });
    writeFileSync(join(ROOT, elsewhere), '');
  }
  const folder = join(ROOT, path);
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  if (LATEST in files) symlinkSync(join(folder, LATEST), join(folder, CURRENT));
  const options = { env: { ...process.env, ROOT }, stdio: 'pipe' } as const;
  execFileSync('sh', ['-c', templateText('kubelet-files.sh'), 'sh', action], options);
  return Object.fromEntries(
    readdirSync(folder).map(name => [name, readFileSync(join(folder, name), 'utf8')]),
  );
}

it('leaves intact files as they are, and also those that a running kubelet is writing', () => {
  const files = { 'kubelet.crt': 'a', 'kubelet.key': 'b', 'kubelet-client-2028.pem': 'c', [LATEST]: 'd' };
  expect(after('repair', files)).toEqual({ ...files, [CURRENT]: 'd' });
  expect(after('sync', { 'kubelet.crt': '' })).toEqual({ 'kubelet.crt': '' });
});

it('makes room for a new serving certificate, and keeps a file that has content', () => {
  expect(after('repair', { 'kubelet.crt': '', 'kubelet.key': 'b' })).toEqual({ 'kubelet.key.unpaired': 'b' });
});

it('replaces an empty client certificate with the most recent other one, or with none', () => {
  const earlier = { 'kubelet-client-2025.pem': 'a', 'kubelet-client-2026.pem': 'b' };
  expect(after('repair', { ...earlier, [LATEST]: '' })[CURRENT]).toBe('b');
  expect(after('repair', { [LATEST]: '' })).toEqual({ [LATEST]: '' });
});

it("removes the pod network's empty records, but not its lock", () => {
  const intact = { '10.244.0.2': 'a', lock: '' };
  expect(after('repair', { ...intact, '10.244.0.3': '' }, 'var/lib/cni/networks/cbr0')).toEqual(intact);
});

it('keeps a copy of config.yaml at each start, and puts it in the place of an empty one', () => {
  const repaired = (files: Files) => after('repair', files, 'var/lib/kubelet');
  const kept = repaired({ 'config.yaml': 'new\n', '.config.yaml.last': 'old\n' });
  for (const lost of ['', '\0\0\0'])
    expect(repaired({ ...kept, 'config.yaml': lost })['config.yaml']).toBe('new\n');
  expect(repaired({ '.config.yaml.last': 'old\n' })['config.yaml']).toBeUndefined();
});

describe("a replacement of etcd's init pod that a reboot has interrupted", () => {
  const waiting = { 'etcd-cluster.yaml': 'apiVersion: v1\nkind: PodERROR\n' };
  const begun = { ...waiting, '.etcd-init.yaml': 'kind: Pod\n' };

  it('is finished before the kubelet starts', () => {
    expect(after('repair', begun, STATIC_PODS)).toEqual({
      'etcd-cluster.yaml': 'apiVersion: v1\nkind: Pod\n',
    });
  });

  it.each([
    ['it has not begun', waiting, undefined],
    ['the init pod is back', begun, ETCD_INIT_MANIFEST],
    ['a restore has stopped etcd', begun, RESTORE],
    [
      'only the kubelet restarts, so that the Job still runs',
      begun,
      '/run/kube-el7-install-kubelet-started.etcd',
    ],
  ])('is left alone if %s', (_, files, elsewhere) => {
    expect(after('repair', files, STATIC_PODS, elsewhere)).toMatchObject(files);
  });
});

describe("docker's images", () => {
  const layers = 'var/lib/docker/overlay2';
  const records = 'var/lib/docker/image/overlay2/layerdb/sha256';

  /** A host with one image for each name, which is also that of its layer. `repair` returns what docker was told to remove. */
  function hostWith(images: string, more: Files) {
    const ROOT = temporaryDirectory();
    const files = {
      script: templateText('kubelet-files.sh'),
      'etc/kubernetes/kubelet.conf': 'a',
      'run/utmp': '',
      'bin/systemctl': '#!/bin/sh\n',
      'bin/docker': `#!/bin/sh
case "$1 $5" in
  images*) printf '%s\\n' ${images} ;;
  ps*) [ "$5 $7" != 'ancestor=short label=io.kubernetes.pod.uid' ] || echo crashed ;;
  rm*) echo "$*" $(cat $ROOT/${layers}/empty/link 2>/dev/null) ;;
  *unreadable) echo 'readlink /${layers}/l: invalid argument' >&2; exit 1 ;;
  *unanswered) echo 'Cannot connect to the Docker daemon' >&2; exit 1 ;;
  *) echo "map[UpperDir:/${layers}/$5/diff]" ;;
esac`,
      ...more,
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(ROOT, path)), { recursive: true });
      writeFileSync(join(ROOT, path), text, { mode: 0o755 });
    }
    mkdirSync(join(ROOT, layers, 'l'));
    const env = { ROOT, PATH: `${ROOT}/bin:/usr/bin:/bin` };
    const repair = () =>
      execFileSync('sh', [join(ROOT, 'script'), 'repair'], { env, stdio: 'pipe', encoding: 'utf8' });
    return { ROOT, repair };
  }

  /** A layer with one file, for which docker has recorded this size. */
  const layer = (name: string, text: string, size: number): Files => ({
    [`${layers}/${name}/link`]: name,
    [`${layers}/${name}/diff/program`]: text,
    [`${records}/${name}/cache-id`]: name,
    [`${records}/${name}/size`]: String(size),
  });

  it('are removed if they have an empty layer, after its link is filled', () => {
    const { ROOT, repair } = hostWith('empty intact unreadable unanswered empty', {
      [`${layers}/empty/link`]: '',
      [`${layers}/intact/link`]: 'INTACT',
    });
    symlinkSync('../empty/diff', join(ROOT, layers, 'l/NAME'));
    expect(repair()).toBe('rmi --force empty unreadable NAME\n');
    expect(repair()).toBe('');
  });

  it("are removed with the kubelet's containers, once after a boot, if a recent layer is cut short", () => {
    const { ROOT, repair } = hostWith('short intact symbolic old', {
      ...layer('short', 'ab', 4),
      ...layer('intact', 'abcd', 4),
      ...layer('symbolic', 'abcd', 4 + 'program'.length),
      ...layer('old', 'ab', 4),
    });
    linkSync(join(ROOT, layers, 'short/diff/program'), join(ROOT, layers, 'short/diff/same'));
    symlinkSync('program', join(ROOT, layers, 'symbolic/diff/other'));
    utimesSync(join(ROOT, records, 'old/size'), 0, 0);
    expect(repair()).toBe('rm crashed\nrmi --force short\n');
    expect(repair()).toBe('');
  });
});
