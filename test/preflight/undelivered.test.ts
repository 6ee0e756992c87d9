import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { undelivered } from '../../source/preflight/undelivered';
import { parseTransaction } from '../../source/packages/transaction';
import { temporaryDirectory } from '../support/temporary-directory';
import { inputOf, yumResolves } from '../support/yum';
import { El7 } from '../steps/node/el7';

const { packages = [] } = parseTransaction(yumResolves(['kubelet-1.20.2', 'kubeadm-1.20.2']));

/** For URLs of files; with the codes of the real one, which not every machine has. */
const CURL = `#!/bin/sh
url=$(sed 's/^url = "//; s/"$//')
file=\${url#file://}
if ! [ -e "$file" ]; then case "$*" in *write-out*) printf 000 ;; esac; exit 37; fi
case "$*" in *'--output /dev/null'*) ;; *) cat "$file" ;; esac
`;

/** A copy of Google's repository, whose packages are in ../../pool. */
function repository(...files: readonly string[]): string {
  const root = temporaryDirectory();
  const data = `${root}/repos/k8s/repodata`;
  for (const path of [data, `${root}/pool`]) mkdirSync(path, { recursive: true });
  const listed = ['1a-kubelet', '2b-kubeadm'].map(name => `../../pool/${name}-1.20.2-0.el7.x86_64.rpm`);
  const locations = listed.map(path => `<package type="rpm"><location href="${path}"/>\n</package>`);
  writeFileSync(`${data}/3c-primary.xml.gz`, gzipSync(`<metadata>${locations.join('')}</metadata>`));
  writeFileSync(`${data}/repomd.xml`, '<data><location href="repodata/3c-primary.xml.gz"/></data>');
  for (const name of files) writeFileSync(`${root}/pool/${name}-1.20.2-0.el7.x86_64.rpm`, 'rpm');
  return `file://${root}/repos/k8s`;
}

const messages = async (options: string) => {
  const bin = temporaryDirectory();
  writeFileSync(`${bin}/curl`, CURL, { mode: 0o755 });
  const host = new El7({ '/etc/yum.repos.d/site.repo': `[site]\n${options}\n` }).answer(
    /^sh -c /,
    ({ file, args, input }) =>
      execFileSync(file, args, {
        input: inputOf({ input }),
        env: { PATH: `${bin}:/usr/bin:/bin` },
      }).toString(),
  );
  return [await undelivered(host, packages, undefined)]
    .flat()
    .map(finding => ('message' in finding ? finding.message : ''));
};

it('refuses a repository that lists packages which its server does not have', async () => {
  expect(await messages(`baseurl=${repository('1a-kubelet', '2b-kubeadm')}`)).toEqual([]);
  const [message, ...more] = await messages(`baseurl=${repository('1a-kubelet')}/`);
  expect(message).toMatch(
    /^repository site lists .*\/k8s\/\.\.\/\.\.\/pool\/2b-kubeadm-1\.20\.2-0\.el7\.x86_64\.rpm$/,
  );
  expect(more).toEqual([]);
});

it('skips a repository that needs a login, a proxy, a variable or a mirror list', async () => {
  const url = repository();
  expect(await messages(`baseurl=${url}`)).toHaveLength(1);
  for (const options of ['username=node', 'proxy=http://proxy:3128', 'sslclientcert=/etc/pki/a.pem'])
    expect(await messages(`baseurl=${url}\n${options}`)).toEqual([]);
  expect(await messages(`baseurl=${url}/$site`)).toEqual([]);
  expect(await messages('mirrorlist=http://mirror/list')).toEqual([]);
});

it('accepts packages that another mirror has', async () => {
  const first = `baseurl=${repository('1a-kubelet')}`;
  expect(await messages(`${first}\n  ${repository('2b-kubeadm')}`)).toEqual([]);
  expect(await messages(`${first}\n  ${repository()}`)).toHaveLength(1);
});

it('gives no program the URL as an argument, because it may have a token', async () => {
  const host = new El7({ '/etc/yum.repos.d/a.repo': '[site]\nbaseurl=https://mirror/Ab12Cd34/el7\n' });
  const commands = [];
  await undelivered(
    host.answer(/^sh -c /, command => (commands.push(command), '')),
    packages,
    undefined,
  );
  expect(
    commands.map(command => [command.args.join().includes('Ab12'), inputOf(command).includes('Ab12')]),
  ).toEqual([[false, true]]);
});
