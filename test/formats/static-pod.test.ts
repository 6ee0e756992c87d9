import { dump } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import {
  advertisedAddress,
  annotationIn,
  flagsIn,
  imageIn,
  podIn,
  withAddedFlags,
  withFirstAnnotation,
  withFlag,
  withImage,
  withKind,
  withoutFlags,
} from '../../source/formats/static-pod';

function pod(command: readonly string[]) {
  const container = {
    name: 'etcd',
    command,
    image: 'r:5000/etcd:3.4',
    volumeMounts: [{ name: 'd', mountPath: '/in' }],
  };
  const volumes = [{ name: 'd', hostPath: { path: '/out' } }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'etcd' },
    spec: { containers: [container], volumes },
  };
}

const ITEMS = ['etcd', '--name=one', '--data-dir', '/in', '--debug'];
const SCRIPT = ['sh', '-c', 'wait --for=it\nexec etcd --name=one \\\n  --data-dir /in --debug\n'];

describe.each([
  ['in block style', `${dump(pod(ITEMS))}# end\n`],
  ['in flow style', `${dump(pod(ITEMS), { flowLevel: 1 })}# end\n`],
  ['in JSON', `${JSON.stringify(pod(ITEMS), undefined, '\t')}\n# end\n`],
  ['with a shell command', `${dump(pod(SCRIPT))}# end\n`],
])('a manifest %s', (_, manifest) => {
  const flags = (text: string) => [...flagsIn(text)].map(pair => pair.join('='));

  it('is read', () => {
    expect(podIn(manifest)).toMatchObject({
      kind: 'Pod',
      name: 'etcd',
      containers: [{ image: 'r:5000/etcd:3.4', mounts: [{ mountPath: '/in', hostPath: '/out' }] }],
    });
    expect(flags(manifest)).toEqual(['name=one', 'data-dir=/in', 'debug=true']);
  });

  it('has its flags edited in place', () => {
    const changed = withFlag(withFlag(manifest, 'name', 'two'), 'data-dir', '/new');
    expect(flags(changed)).toEqual(['name=two', 'data-dir=/new', 'debug=true']);
    const added = withAddedFlags(
      withAddedFlags(manifest, ['--a=1'], 'before', 'data-dir'),
      ['--b=2'],
      'after',
      'data-dir',
    );
    expect(flags(added)).toEqual(['name=one', 'a=1', 'data-dir=/in', 'b=2', 'debug=true']);
    expect(withoutFlags(added, ['a', 'b'])).toBe(manifest);
    expect(flags(withoutFlags(manifest, ['data-dir']))).toEqual(['name=one', 'debug=true']);
    expect([changed, added].filter(text => !text.endsWith('# end\n'))).toEqual([]);
  });

  it('has its image, kind and annotations edited in place', () => {
    expect(withImage(manifest, 'r:5000/etcd:3.5')).toBe(manifest.replace(':3.4', ':3.5'));
    expect(withKind(manifest, 'PodERROR')).toBe(manifest.replace('Pod', 'PodERROR'));
    const annotated = withFirstAnnotation(manifest, 'a/b', 'c');
    expect([annotationIn(annotated, 'a/b'), annotated.endsWith('# end\n')]).toEqual(['c', true]);
  });
});

it('writes the kind as the plain line that the scripts look for', () => {
  expect(withKind('apiVersion: v1\nkind:  "Pod" # c\nspec: {}\n', 'PodERROR')).toBe(
    'apiVersion: v1\nkind: PodERROR\nspec: {}\n',
  );
});

it('keeps blanks in the value of a flag that is an item of its own', () => {
  expect(flagsIn(dump(pod(['x', '--prefix=a b']))).get('prefix')).toBe('a b');
});

it('reads what is left of a damaged manifest', () => {
  expect(imageIn(`${dump(pod(ITEMS))}  other: 'open`)).toBe('r:5000/etcd:3.4');
  expect([imageIn(''), imageIn('\0\0'), imageIn('spec: 1')]).toEqual([undefined, undefined, undefined]);
});

it('finds the advertised address, but not in a comment', () => {
  const apiserver = `# --advertise-address=10.0.0.9\n${dump(pod(['x', '--advertise-address=10.0.0.1']))}`;
  const etcd = dump(pod(['etcd', '--advertise-client-urls=https://10.0.0.2:2379']));
  expect([apiserver, etcd, ''].map(advertisedAddress)).toEqual(['10.0.0.1', '10.0.0.2', undefined]);
});
