import type { Loaded, RawInputs } from '../../source/inputs/load';
import { loadSettings } from '../../source/inputs/load';
import type { Problem, Settings } from '../../source/inputs/settings';
import { FakeHost } from '../support/fake-host';

export interface Shortened {
  readonly text?: string;
  readonly answers?: RawInputs['answers'];
  readonly flags?: RawInputs['flags'];
  readonly environment?: RawInputs['environment'];
  readonly vip?: string;
  readonly masters?: string;
  readonly workers?: string;
  readonly platform?: string;
  readonly ssh?: RawInputs['topology']['ssh'];
  readonly token?: string;
  readonly host?: FakeHost;
  readonly registry?: RawInputs['registry'];
  readonly cluster?: Settings;
}

/** What the names of a small site resolve to. */
const NAMES: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`master${at + 1}`, [`10.0.0.${at + 1}`]])),
  worker1: ['10.0.0.21'],
  worker2: ['10.0.0.22'],
  'vip.lab': ['10.0.0.100'],
  'elb.lab': ['10.0.0.201', '10.0.0.202'],
  'of-master2.lab': ['10.0.0.2'],
  localhost: ['127.0.0.1'],
};

/** The output of `getent hosts` by address; other addresses do not resolve. */
const ADDRESSES: Readonly<Record<string, string>> = {
  '10.0.0.2': '10.0.0.2        master2 m2\n',
  '10.0.0.3': '10.0.0.3        Master3.example.com\n',
  '10.0.0.4': '10.0.0.4        master4.example.com master4\n',
  '10.0.0.66': '10.0.0.66       under_score\n',
};

/** A host on which master1 … master9 resolve, and which is master1. */
export function lookedUpHost(files: ConstructorParameters<typeof FakeHost>[0] = {}): FakeHost {
  return new FakeHost(files)
    .answer(/^getent ahostsv4 /, ({ args }) => {
      const name = args[1] ?? '';
      const addresses = Object.hasOwn(NAMES, name) ? NAMES[name] : undefined;
      return addresses?.map(one => `${one}      STREAM ${name}\n${one}      DGRAM\n`).join('') ?? { code: 2 };
    })
    .answer(/^getent hosts /, ({ args }) => ADDRESSES[args[1] ?? ''] ?? { code: 2 })
    .answer('hostname', 'master1\n')
    .answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0\n',
    )
    .answer(/^ip -4 -o route get /, ({ args }) => `${args[4] ?? ''} dev eth0 src 10.0.0.1 uid 0\n`);
}

/** The version that the fakes imitate. */
const FAKED = 'KUBE_VERSION=1.20.2';

/** Loads with a registry and that version given, unless the text or a flag says otherwise. */
export function load(short: Shortened): Promise<Loaded> {
  const given = short.text ?? 'DOCKER_REGISTRY=10.0.0.5:5000\n';
  const text = /KUBE_VERSION\s*=/i.test(given) ? given : `${given}\n${FAKED}\n`;
  return loadSettings(
    {
      answers: short.answers ?? {},
      flags: short.flags ?? {},
      environment: short.environment ?? {},
      file: { label: 'variables', text },
      topology: {
        vip: short.vip ?? '',
        masters: short.masters ?? '',
        where: { vip: 'flag', masters: 'flag' },
        ...(short.workers === undefined ? {} : { workers: short.workers }),
        ...(short.platform === undefined ? {} : { platform: short.platform }),
        ...(short.ssh === undefined ? {} : { ssh: short.ssh }),
      },
      ...(short.registry === undefined ? {} : { registry: short.registry }),
      ...(short.cluster === undefined ? {} : { cluster: short.cluster }),
      ...(short.token === undefined ? {} : { token: { value: short.token, flag: '--token' } }),
    },
    short.host ?? lookedUpHost(),
  );
}

export async function settings(short: Shortened): Promise<Settings> {
  const loaded = await load(short);
  if (!('settings' in loaded)) throw new Error(JSON.stringify(loaded.problems, null, 1));
  return loaded.settings;
}

export async function problems(short: Shortened): Promise<readonly Problem[]> {
  const loaded = await load(short);
  return 'problems' in loaded ? loaded.problems : [];
}
