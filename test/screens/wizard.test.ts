import { describe, expect, it } from 'vitest';
import { answersOf, openWizard, pressed, type WizardState } from '../../source/screens/wizard/answers';
import { FakeInstaller } from './support/fake-installer';
import { Opened } from './support/opened';

it.each(['a b c', 'a, b, c', 'a; b;c', 'a，b、c', 'a,b,c'])(
  'separates the names of a pasted list: %s',
  pasted => {
    const wizard = openWizard({
      KUBE_VERSION: '',
      DOCKER_REGISTRY: '',
      vip: '',
      masters: '',
      join: 'command',
    });
    const last = Array.from(pasted).reduce<WizardState>(pressed, { ...wizard, field: 'masters' });
    expect(answersOf(last).masters).toBe('a,b,c');
  },
);

it.each(['v1.21.14', '“1.21.14”', '１.２１.１４'])(
  'a pasted version replaces the selected one: %s',
  pasted => {
    const wizard = openWizard({
      KUBE_VERSION: '1.20.2',
      DOCKER_REGISTRY: '',
      vip: '',
      masters: '',
      join: 'command',
    });
    const last = Array.from(pasted).reduce<WizardState>(pressed, { ...wizard, versions: ['1.20.2'] });
    expect(answersOf(last).KUBE_VERSION).toMatch(/^[v"]?1\.21\.14"?$/);
  },
);

describe('the wizard', () => {
  it('opens with the preset version selected among those that yum offers', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    await expect(screens.frame).toMatchFileSnapshot('frames/wizard-open.txt');
  });

  it('lists the last patch release of each minor version, and says what another one lacks', async () => {
    const installer = new FakeInstaller();
    installer.versions = Promise.resolve(['1.21.14', '1.21.13', '1.20.15', '1.20.14', '1.20.2']);
    const screens = await new Opened({ installer }).sees('1.20.15');
    expect(screens.frame).toMatch(/1\.20\.2 lacks the fixes up to 1\.20\.15: [^]*CVE-2021-25741/);
    screens.press('up');
    await screens.sees('▸ 1.20.15');
    expect(screens.frame).toContain('1.21.14');
    expect(screens.frame).not.toMatch(/lacks|1\.21\.13|1\.20\.14/);
  });

  it('draws no direction mark that a version from yum has', async () => {
    const installer = new FakeInstaller();
    installer.versions = Promise.resolve(['1.21\u202e.14']);
    const screens = await new Opened({ installer }).sees('1.21.14');
    expect(screens.frame).not.toContain('\u202e');
  });

  it('shows its first frame before yum has answered', async () => {
    const installer = new FakeInstaller();
    installer.versions = new Promise(() => undefined);
    const screens = await new Opened({ installer }).sees('reading the available versions');
    expect(screens.frame).toContain('KUBE_VERSION     1.20.2');
  });

  it('accepts a typed version if yum offers none, and explains an invalid one', async () => {
    const installer = new FakeInstaller();
    installer.versions = Promise.reject(new Error('yum: no repositories'));
    const screens = await new Opened({ installer }).sees('found none that this installer supports');
    screens.press('ctrl-u', '1.31.0');
    await screens.sees('is not a supported version');
    expect(screens.frame).toContain('instead: a version from 1.16.0 to 1.23.17');
    screens.press('enter', 'home', '2');
    await screens.sees('2▏1.31.0');
    expect(screens.frame).toContain('question 1 of 4');
  });

  it('takes a version that is typed while the list is shown, and returns to the list with an arrow', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('1.21.1');
    await screens.sees('KUBE_VERSION     1.21.1▏');
    screens.press('4');
    await screens.sees('▸ 1.21.14');
    screens.press('down', '1.20.9', 'enter');
    await screens.sees('question 2 of 4');
    expect(screens.frame).toContain('KUBE_VERSION     1.20.9');
  });

  it('selects a version with the arrows and passes it to the installer', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('up', 'enter');
    await screens.sees('question 2 of 4');
    expect(screens.frame).toContain('KUBE_VERSION     1.20.15');
    expect(screens.installer.asked).toContainEqual({ KUBE_VERSION: '1.20.15' });
  });

  it('asks the registry for what was typed, once typing pauses', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('enter', 'registry.example.org:5000');
    await screens.sees('✔ reachable, 9 of 9 images found');
    expect(screens.installer.calls).toEqual(['registry registry.example.org:5000']);
    await expect(screens.frame).toMatchFileSnapshot('frames/wizard-registry.txt');
  });

  it('names the images that the registry lacks', async () => {
    const installer = new FakeInstaller();
    installer.registry = () =>
      Promise.resolve({ reachable: true, found: 7, total: 9, missing: ['coredns:1.7.0', 'flannel:v0.13.0'] });
    const screens = await new Opened({ installer }).sees('1.20.15');
    screens.press('enter', 'registry.example.org');
    await screens.sees('▲ reachable, 7 of 9 images found; missing:');
    expect(screens.frame).toMatch(/coredns:1\.7\.0,\s+flannel:v0\.13\.0/);
  });

  it('shows the full explanation for a registry that answers over plain HTTP', async () => {
    const installer = new FakeInstaller();
    const problem =
      'answers over plain HTTP: nothing would prove that the images are the registry’s own; set DOCKER_REGISTRY_PLAIN_HTTP=yes in the variables file to accept that, or give it TLS';
    installer.registry = () =>
      Promise.resolve({ reachable: false, problem, found: 0, total: 9, missing: [] });
    const screens = await new Opened({ installer }).sees('1.20.15');
    screens.press('enter', 'registry.example.org');
    await screens.sees('✘ not usable: answers over plain HTTP');
    await expect(screens.frame).toMatchFileSnapshot('frames/wizard-plain-http.txt');
  });

  it('ignores a late result for a registry address that has since been changed', async () => {
    const installer = new FakeInstaller();
    let answerFirst: () => void = () => undefined;
    installer.registry = address =>
      new Promise(resolve => {
        const answer = () => {
          resolve({ reachable: true, found: address === 'one' ? 1 : 9, total: 9, missing: ['x'] });
        };
        if (address === 'one') answerFirst = answer;
        else answer();
      });
    const screens = await new Opened({ installer }).sees('1.20.15');
    screens.press('enter', 'one');
    await screens.until(() => installer.calls.includes('registry one'));
    screens.press('ctrl-u', 'other');
    await screens.sees('9 of 9');
    answerFirst();
    screens.press('tab', 'tab');
    await screens.sees('question 4');
    expect(screens.frame).toContain('9 of 9');
  });

  it('shows the problem of a VIP inline, keeps answers on going back, and accepts no VIP', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('enter', 'registry.example.org', 'enter', '10.0.0.9');
    await screens.sees('is the address of the master master2');
    await screens.sees('images found');
    await expect(screens.frame).toMatchFileSnapshot('frames/wizard-vip-refused.txt');
    screens.press('enter', 'backtab');
    await screens.sees('question 2 of 4');
    expect(screens.frame).toContain('10.0.0.9');
    screens.press('down', 'ctrl-u', 'enter', 'enter');
    await screens.sees('preflight');
    expect(screens.installer.asked[screens.installer.asked.length - 1]).toEqual({
      DOCKER_REGISTRY: 'registry.example.org',
    });
  });

  it('looks up a VIP once typing pauses, not after every character', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('enter', 'r', 'enter', '10.160.24.100', 'enter', 'master1,master2');
    await screens.until(() => screens.installer.asked.some(({ masters }) => masters === 'master1,master2'));
    const lookedUp = screens.installer.asked.map(({ vip }) => vip ?? '').filter(vip => vip !== '');
    expect(new Set(lookedUp)).toEqual(new Set(['10.160.24.100']));
    screens.press('enter', 'enter');
    await screens.sees('preflight');
  });

  it('names the part of an answer that is wrong', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('enter', 'r', 'enter', '10.160.24.100', 'enter', 'master1,nobody,master3');
    await screens.sees('✘ nobody does not resolve to an IPv4 address');
  });

  it('returns to the first invalid answer if all answers arrive at once', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('\rregistry.example.org\r10.0.0.9\r\r');
    await screens.sees('question 3 of 4');
    expect(screens.frame).toContain('✘ is the address of the master');
    expect(screens.installer.calls).not.toContain('preflight');
  });

  it('shows problems with values that it does not ask for, and does not continue', async () => {
    const installer = new FakeInstaller();
    installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
    installer.otherProblems = [
      {
        field: 'CLUSTER_DNS',
        value: '10.9.0.10',
        where: 'variables:14',
        wrong: 'is outside SERVICE_SUBNET 10.96.0.0/12',
        right: 'an address such as 10.96.0.10',
      },
    ];
    const screens = await new Opened({ installer }).sees('CLUSTER_DNS=10.9.0.10 (variables:14)');
    screens.press('enter', 'enter', 'enter', 'enter');
    await screens.sees('question 4 of 4');
    expect(installer.calls).not.toContain('preflight');
  });

  it('exits with 130 on Ctrl-C', async () => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.press('ctrl-c');
    expect(await screens.exit).toBe(130);
  });
});

/** The wizard at its fifth question. */
async function atJoin(join: 'ssh' | 'command', rows = 24): Promise<Opened> {
  const installer = new FakeInstaller();
  const masters = 'master1,master2,master3';
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r', vip: '10.160.24.100', masters, join };
  const screens = await new Opened({ installer, rows }).sees('images found');
  return screens.press('enter', 'enter', 'enter', 'enter').sees('question 5 of 5');
}

describe('the question how other masters are joined', () => {
  it('fits the smallest terminal', async () => {
    await expect((await atJoin('command', 22)).frame).toMatchFileSnapshot('frames/wizard-join.txt');
  });

  it.each([
    ['command', '▸ with the join command', 'ssh'],
    ['ssh', '▸ over ssh', 'command'],
  ] as const)(
    'has %s preselected as the flags say, and passes the other choice on',
    async (flag, mark, join) => {
      const screens = await atJoin(flag);
      expect(screens.frame).toContain(mark);
      await screens.press('down', 'enter').sees('preflight');
      expect(screens.installer.asked.at(-1)).toEqual({ join });
    },
  );

  it('is dropped with its answer when the other masters are', async () => {
    const screens = await atJoin('command');
    await screens.press('up', 'escape', 'ctrl-u').sees('question 4 of 4');
    await screens.press('enter').sees('preflight');
    expect(screens.installer.asked.at(-1)).toEqual({ masters: '' });
  });
});

describe('the offer to save the answers', () => {
  async function atOffer(installer = new FakeInstaller()): Promise<Opened> {
    const screens = await new Opened({ installer }).sees('1.20.15');
    await screens.press('enter', 'r', 'enter', 'enter', 'enter').sees('Enter shows the plan');
    return screens.sees('Press s to save your answers as ./variables');
  }

  it('is declined by going on', async () => {
    const screens = await atOffer();
    await screens.press('o', 'enter').sees(/\d+ stages/);
    expect(screens.installer.savedAnswers).toBeUndefined();
  });

  it('is taken with s, and says where the VIP and the masters are', async () => {
    const screens = await atOffer();
    await screens.press('s').sees('Saved as /root/variables. The VIP and the masters are flags');
    expect(screens.installer.savedAnswers).toEqual({ DOCKER_REGISTRY: 'r' });
  });

  it('overwrites a file only with o', async () => {
    const screens = await atOffer();
    screens.installer.savedAnswers = {};
    await screens.press('s', 's', 'y').sees('/root/variables exists, and was not changed');
    expect(screens.installer.savedAnswers).toEqual({});
    await screens.press('o').sees('Saved as');
    expect(screens.installer.savedAnswers).toEqual({ DOCKER_REGISTRY: 'r' });
  });

  it('says why the file could not be written', async () => {
    const screens = await atOffer();
    screens.installer.saveAnswers = () => Promise.reject(new Error('read-only file system'));
    await screens.press('s').sees('could not be saved: read-only file system');
  });
});
