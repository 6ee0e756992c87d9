import { readFileSync } from 'node:fs';
import { dump, load } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { vrrpIn, withSetting } from '../../source/formats/keepalived';
import { configurationIn, extraArgsIn, withEndpoint } from '../../source/formats/kubeadm-configuration';
import {
  embeddedPair,
  kubeconfigIn,
  kubeconfigServer,
  kubeconfigTemplate,
  withClientPair,
  withServer,
} from '../../source/formats/kubeconfig';
import {
  flagsIn,
  imageIn,
  podIn,
  withAddedFlags,
  withFirstAnnotation,
  withFlag,
  withImage,
  withoutFlags,
} from '../../source/formats/static-pod';
import type { Random } from '../support/random';
import { damaged, misshapen, ODD } from './damage';
import { forSeeds } from './seeded';

const rendered = (name: string) =>
  readFileSync(new URL(`../fixtures/rendered/${name}`, import.meta.url), 'utf8');

const SERVER = 'https://10.0.0.100:6443';
const IMAGE = 'registry:5000/kube-apiserver:v1.20.2';
const KUBECONFIG = JSON.parse(
  JSON.stringify(kubeconfigTemplate('administrator', SERVER)).replace(/\{\{(\w+)\}\}/g, '$1AA'),
);
const FLAGS = ['--advertise-address=10.0.0.1', '--secure-port=6443', '--profiling=false'];
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'kube-apiserver', labels: { tier: 'control-plane' } },
  spec: { containers: [{ name: 'kube-apiserver', command: ['kube-apiserver', ...FLAGS], image: IMAGE }] },
};
const VALUES = [
  ...ODD.filter(text => text !== '' && text.length < 400 && text !== '\ud800' && !text.startsWith('{{')),
  'a: b',
  'a #b',
  '[a, b]',
  'yes',
  '010',
];

/** A document as some program or person may have saved it. */
function saved(document: object, random: Random): string {
  const indent = random.pick([2, 4]);
  const lines = random.chance(20)
    ? JSON.stringify(document, undefined, random.pick([0, indent])).split('\n')
    : dump(document, {
        indent,
        noArrayIndent: indent === 2 && random.chance(50),
        flowLevel: random.pick([-1, -1, 2, 4]),
        forceQuotes: random.chance(30),
        quotingType: random.pick(['"', "'"] as const),
        sortKeys: random.chance(30),
        lineWidth: -1,
      })
        .trimEnd()
        .split('\n')
        .flatMap(line =>
          random.chance(10) ? [random.pick(['', '# server: old, --secure-port=1']), line] : [line],
        )
        .map(line => (line !== '' && random.chance(10) ? `${line}  # kept` : line));
  const end = random.pick(['\n', '\n', '\r\n']);
  return lines.join(end) + random.pick([end, end, '']);
}

/** Only the place of `old`, with its quotes, differs. */
function expectOnlyReplaced(text: string, edited: string, old: string) {
  const at = text.indexOf(old);
  const [before, after] = [
    text.slice(0, at).replace(/["']$/, ''),
    text.slice(at + old.length).replace(/^["']/, ''),
  ];
  expect(edited.slice(0, before.length)).toBe(before);
  expect(edited.slice(edited.length - after.length)).toBe(after);
}

describe('an edit changes its value, and keeps all other bytes', () => {
  it('of a kubeconfig', () =>
    forSeeds(200, random => {
      const [text, value] = [saved(KUBECONFIG, random), random.pick(VALUES)];
      expect(kubeconfigServer(text)).toBe(SERVER);
      const edited = withServer(text, value);
      expect(load(edited)).toEqual({
        ...KUBECONFIG,
        clusters: [{ name: 'kubernetes', cluster: { ...KUBECONFIG.clusters[0].cluster, server: value } }],
      });
      expectOnlyReplaced(text, edited, SERVER);
      const renewed = withClientPair(text, 'bmV3', 'a2V5');
      expect(embeddedPair(renewed)).toEqual({ certificate: 'bmV3', key: 'a2V5' });
      expect(renewed).toBe(text.replace('certificateAA', 'bmV3').replace('keyAA', 'a2V5'));
    }));

  it("of a static pod's image or flag", () =>
    forSeeds(200, random => {
      const [text, value] = [saved(POD, random), random.pick(VALUES)];
      expect(imageIn(withImage(text, value))).toBe(value);
      expectOnlyReplaced(text, withImage(text, value), IMAGE);
      const edited = withFlag(text, 'secure-port', value);
      expect((load(edited) as typeof POD).spec.containers[0].command).toEqual([
        'kube-apiserver',
        FLAGS[0],
        `--secure-port=${value}`,
        FLAGS[2],
      ]);
      expectOnlyReplaced(text, edited, FLAGS[1]);
    }));

  it('of added flags, which can be removed again', () =>
    forSeeds(200, random => {
      const text = saved(POD, random);
      const next = random.pick([...flagsIn(text).keys()]);
      const edited = withAddedFlags(
        text,
        ['--one=1', '--two=a,b'],
        random.pick(['before', 'after'] as const),
        next,
      );
      expect(flagsIn(edited)).toEqual(new Map([...flagsIn(text), ['one', '1'], ['two', 'a,b']]));
      expect(withoutFlags(edited, ['one', 'two']).trimEnd()).toBe(text.trimEnd());
    }));

  it('of an added annotation', () =>
    forSeeds(200, random => {
      const [text, value] = [saved(POD, random), random.pick(VALUES)];
      const edited = withFirstAnnotation(text, 'renewed', value);
      expect(load(edited)).toEqual({
        ...POD,
        metadata: { ...POD.metadata, annotations: { renewed: value } },
      });
      let same = 0;
      while (same < text.length && text[same] === edited[same]) same += 1;
      expect(edited.slice(edited.length - text.length + same)).toBe(text.slice(same));
    }));
});

describe('a damaged file is read as far as it goes, and can be edited', () => {
  const spoilt = (document: object, random: Random) =>
    random.chance(40)
      ? dump(misshapen(document, random))
      : damaged(Buffer.from(saved(document, random)), random).toString();

  it('a kubeconfig', () =>
    forSeeds(400, random => {
      const text = spoilt(KUBECONFIG, random);
      const contexts = kubeconfigIn(text)?.contexts ?? [];
      expect(contexts.flatMap(Object.values).filter(part => typeof part !== 'string')).toEqual([]);
      expect([kubeconfigServer(text), 'https://new']).toContain(
        kubeconfigServer(withServer(text, 'https://new')),
      );
    }));

  it('a static pod', () =>
    forSeeds(400, random => {
      const text = spoilt(POD, random);
      const { kind, name, containers } = podIn(text);
      const parts = [kind, name, ...containers.flatMap(({ image, words }) => [image, ...words])];
      expect(parts.filter(part => typeof part !== 'string')).toEqual([]);
      expect([flagsIn(text).get('secure-port'), '1']).toContain(
        flagsIn(withFlag(text, 'secure-port', '1')).get('secure-port'),
      );
      expect(podIn(withFirstAnnotation(withoutFlags(text, ['profiling']), 'a', 'b')).kind).toBe(kind);
    }));

  it("kubeadm's configuration", () =>
    forSeeds(200, random => {
      const text = damaged(Buffer.from(rendered('1.10/kubeadm-init-vip.yaml')), random).toString();
      expect(['object', 'undefined']).toContain(typeof configurationIn(text));
      expect(extraArgsIn(withEndpoint(text, 'vip:6443'), 'kube-apiserver')).toEqual(
        extraArgsIn(text, 'kube-apiserver'),
      );
    }));

  it("keepalived's configuration", () =>
    forSeeds(400, random => {
      const text = damaged(Buffer.from(rendered('keepalived/version-2-master2.conf')), random).toString();
      const edited = withSetting(text, 'virtual_router_id', '77');
      expect(vrrpIn(edited).routerId).toBe(edited === text ? undefined : 77);
    }));
});
