import { beforeAll, describe, expect, test } from 'vitest';
import { installedCluster } from '../replaced';
import { changesOf, complaint, install, kubectl } from '../support';

describe('three hardened masters with containerd', () => {
  const cluster = installedCluster({ variables: { CONTAINER_RUNTIME: 'containerd', HARDENING: 'yes' } });
  let options = '';

  beforeAll(() => {
    const { lab, masters } = cluster();
    options = `--yes --output json --vip ${lab.vip.name} --masters ${masters.map(({ name }) => name).join(',')}`;
  });

  test('run no docker, and a second run changes nothing', async () => {
    const [master] = cluster().masters;
    if (master === undefined) throw new Error('there is a master');
    const runtimes = await kubectl(
      master,
      "get nodes -o jsonpath='{.items[*].status.nodeInfo.containerRuntimeVersion}'",
    );
    expect(runtimes.split(' ').filter(runtime => runtime.startsWith('containerd://'))).toHaveLength(3);
    const again = await install(master, options);
    expect(complaint(again)).toBe('');
    expect(changesOf(again)).toEqual([]);
  });

  test.each(['replaced', 'wiped'] as const)('get back a master whose host was %s', async how => {
    const since = Date.now();
    const name = how === 'replaced' ? 'master2' : 'master1';
    await cluster().lose({ [name]: how });
    await cluster().join(name);
    expect(complaint(await cluster().putBack(name))).toBe('');
    await cluster().expectWhole(`${name} ${how}, with containerd`, since);
  });
});
