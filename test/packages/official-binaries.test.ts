import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { addedSources } from '../../source/preflight/package-sources';
import { sha256 } from '../../source/engine/digest';
import { LocalHost } from '../../source/hosts/local';
import { publishedChecksum } from '../../source/packages/downloads';
import { buildRepository, officialBinaries, repositoryFiles } from '../../source/packages/official-binaries';
import { kubernetesSource } from '../../source/packages/sources';
import { LAST_RELEASES } from '../../source/versions/on-offer';
import { MINORS } from '../../source/versions/table';
import { FakeHost } from '../support/fake-host';

const NOT_FOUND = { code: 22, stderr: 'curl: (22) The requested URL returned error: 404 Not Found\n' };
const urlOf = ({ args }) => args.find(word => word.startsWith('https:'));

/** An archive with files of this folder, under another name. */
async function archiveOf(name) {
  const args = ['-cz', '-C', import.meta.dirname, `--transform=s/.*/${name}/`, 'official-binaries.test.ts'];
  return (await execa('tar', args, { encoding: 'buffer', stripFinalNewline: false })).stdout;
}

const [plugins, crictl] = [await archiveOf('loopback'), await archiveOf('crictl')];

/** A host whose curl is a stand-in for the makers' servers. They publish one kind of checksum. */
function downloading({ algorithm = 'sha256', changed = /^$/ } = {}) {
  const content = url =>
    url.includes('/cni') ? plugins : url.includes('/crictl') ? crictl : Buffer.from(url);
  return new FakeHost()
    .answer(/^tar /, command => new LocalHost().query(command))
    .answer(/^curl .*\.sha\d+( |$)/, command => {
      const [, url, asked] = /^(.*)\.(sha\d+)$/.exec(urlOf(command));
      return asked === algorithm
        ? `${createHash(asked).update(content(url)).digest('hex')}  file\n`
        : NOT_FOUND;
    })
    .answer(/^curl .* --output /, command => {
      const url = urlOf(command);
      writeFileSync(
        command.args[command.args.indexOf('--output') + 1],
        changed.test(url) ? 'other' : content(url),
      );
      return {};
    });
}

describe('the official binaries', () => {
  it.each(['sha512', 'sha256', 'sha1'])('become the planned repository, verified by %s', async algorithm => {
    const files = await buildRepository(downloading({ algorithm }), '1.20.2');
    const planned = repositoryFiles('1.20.2').map(({ name }) => name);
    expect([...files.keys()].sort()).toEqual(planned.sort());
    const primary = gunzipSync(files.get('repodata/primary.xml.gz')).toString();
    const rpm = files.get('kubernetes-cni-0.8.7-0.x86_64.rpm');
    expect(primary).toContain(sha256(rpm));
    expect(primary).toContain('<file>/opt/cni/bin/loopback</file>');
    expect(files.get('repodata/repomd.xml').toString()).toContain(sha256(primary));
    const [, start, end] = /start="(\d+)" end="(\d+)"/.exec(primary.slice(primary.indexOf(sha256(rpm))));
    // A header begins with its magic number, and gzip's follows it.
    expect([rpm.toString('hex', +start, +start + 3), rpm.toString('hex', +end, +end + 2)]).toEqual([
      '8eade8',
      '1f8b',
    ]);
  });

  it('are refused if one differs from its checksum', async () => {
    await expect(buildRepository(downloading({ changed: /kubeadm$/ }), '1.20.2')).rejects.toThrow(
      /kubeadm does not have the checksum in kubeadm.sha256/,
    );
  });

  it.each([
    ['1.8.15', 'cni/releases/download/v0.5.1/cni-amd64-v0.5.1.tgz'],
    ['1.14.0', 'plugins/releases/download/v0.7.5/cni-plugins-amd64-v0.7.5.tgz'],
    ['1.20.2', 'plugins/releases/download/v0.8.7/cni-plugins-linux-amd64-v0.8.7.tgz'],
    ['1.23.17', 'plugins/releases/download/v1.1.1/cni-plugins-linux-amd64-v1.1.1.tgz'],
  ])('include the CNI plugins that %s needs', (version, path) => {
    expect(officialBinaries(version)['kubernetes-cni'].url).toBe(
      `https://github.com/containernetworking/${path}`,
    );
  });

  it('have a last release for every supported minor version', () => {
    expect(LAST_RELEASES.map(version => version.replace(/\.\d+$/, ''))).toEqual(MINORS);
  });
});

describe('a download', () => {
  it("uses yum's proxy, and keeps its password out of the arguments", async () => {
    const asked = [];
    const conf = '[main]\nproxy=http://proxy:3128\nproxy_username=CORP\\me\nproxy_password=s"cret\n';
    const host = new FakeHost({ '/etc/yum.conf': conf }).answer(/^curl /, command => {
      asked.push(command);
      return 'a'.repeat(128);
    });
    await publishedChecksum(host, 'https://dl.k8s.io/kubelet');
    expect(asked[0].args.join(' ')).not.toContain('cret');
    expect(asked[0].input.reveal()).toBe(
      'proxy = "http://proxy:3128"\nproxy-user = "CORP\\\\me:s\\"cret"\nproxy-anyauth\n',
    );
  });

  it.each([
    [NOT_FOUND, /kubelet is not published/, /version that was released/],
    [
      { code: 6, stderr: 'curl: (6) Could not resolve host: dl.k8s.io\n' },
      /Could not resolve host/,
      /proxy=/,
    ],
    ['<html>Please log in</html>', /is not a checksum/, /proxy's page/],
  ])('that cannot work is fatal in the checks: %j', async (answer, message, fix) => {
    const finding = await addedSources(
      [kubernetesSource('1.20.99')],
      new FakeHost().answer(/^curl /, answer),
    );
    expect(finding).toEqual({
      level: 'fatal',
      code: 'download-failed',
      message: expect.stringMatching(message),
      fix: expect.stringMatching(fix),
    });
  });
});
