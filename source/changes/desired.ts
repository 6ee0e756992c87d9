import { type CertificateSpec, type Change, run, write } from '../engine/change';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { Secret } from '../engine/secret';
import { step, type Step } from '../engine/step';
import { readText } from '../hosts/ask';
import { shortcomings } from '../pki/holds';
import { contentBytes, filesOf, isTemplate } from './fill-template';

/**
 * The desired state of the host: each item is the change that leads to it. Order matters if one is created from another: a CA comes
 * before the certificates that it signs.
 */
export type Desired = Extract<Change, { kind: 'write' | 'directory' | 'link' | 'remove' | 'certificate' }>;

/** The file modes of a certificate change. */
export const CERTIFICATE_MODE = 0o644;
export const KEY_MODE = 0o600;

/** The changes that lead to the desired state, in its order; [] if the host is already in that state. Only reads the host. */
export async function difference(host: HostReader, desired: readonly Desired[]): Promise<readonly Change[]> {
  const touched = new Set<string>();
  const changes: Change[] = [];
  for (const one of desired) {
    const change =
      one.kind === 'certificate'
        ? await certificateChange(host, one.certificate, touched)
        : (await isThere(host, one, touched))
          ? undefined
          : one;
    if (change === undefined) continue;
    changes.push(change);
    for (const path of pathsOf(change)) touched.add(path);
  }
  return changes;
}

/** A step that only brings the host to a desired state. */
export function desiredStep(
  { id, title }: Pick<Step, 'id' | 'title'>,
  desired: readonly Desired[] | ((host: HostReader) => Promise<readonly Desired[]>),
): Step {
  return step({
    id,
    title,
    probe: async host => difference(host, typeof desired === 'function' ? await desired(host) : desired),
    plan: changes => changes,
  });
}

/** A step that rewrites the text of each listed file that exists. The files may contain secrets. */
export function rewriteStep(
  { id, title }: Pick<Step, 'id' | 'title'>,
  paths: readonly string[],
  to: (text: string) => string,
): Step {
  return step({
    id,
    title,
    probe: host => Promise.all(paths.map(async path => ({ path, text: await readText(host, path) }))),
    plan: files =>
      files.map(({ path, text }) =>
        text === '' || to(text) === text ? [] : write(path, new Secret(to(text)), 0o600),
      ),
  });
}

async function isThere(
  host: HostReader,
  one: Exclude<Desired, { kind: 'certificate' }>,
  touched: ReadonlySet<string>,
): Promise<boolean> {
  const stat = await host.stat(one.path);
  switch (one.kind) {
    case 'write': {
      if (stat?.kind !== 'file' || stat.mode !== one.mode) return false;
      if (isTemplate(one.content) && filesOf(one.content).some(path => touched.has(path))) return false;
      const { bytes: wanted } = await contentBytes(host, one.content);
      return wanted !== undefined && (await host.read(one.path))?.equals(wanted) === true;
    }
    case 'directory': {
      // The path may be a link to a directory on another disk, as /var/lib/etcd often is, so check the target.
      const itself = stat?.kind === 'link' ? await host.stat(`${one.path}/.`) : stat;
      return itself?.kind === 'directory' && itself.mode === one.mode;
    }
    case 'link': {
      if (stat?.kind !== 'link') return false;
      const { code, stdout } = await host.query({ file: 'readlink', args: ['--', one.path] });
      return code === 0 && stdout.replace(/\n$/, '') === one.target;
    }
    case 'remove':
      return stat === undefined;
  }
}

async function certificateChange(
  host: HostReader,
  spec: CertificateSpec,
  touched: ReadonlySet<string>,
): Promise<Change | undefined> {
  const reasons = await certificateShortcomings(host, spec);
  const newIssuer = spec.issuer !== undefined && touched.has(spec.issuer.certPath);
  if (reasons.length > 0 || newIssuer) {
    if (spec.usage === 'ca') refuseToReplace(spec, reasons);
    return { kind: 'certificate', certificate: spec };
  }
  const key = await host.stat(spec.keyPath);
  return key === undefined || key.mode === KEY_MODE ? undefined : onlyRoot(spec.keyPath);
}

/** Restricts access to a file that others can read. */
export function onlyRoot(path: string): Change {
  return run(`Restrict access to ${path} to root`, ['chmod', KEY_MODE.toString(8), path], 10_000, {
    undo: [{ kind: 'paths', paths: [path] }],
  });
}

/** An existing CA may have signed certificates that others use, so it is never overwritten. A key without its certificate is used again. */
function refuseToReplace(spec: CertificateSpec, reasons: readonly string[]): void {
  if (reasons[0] === 'absent' || reasons[0] === 'the certificate is absent') return;
  throw new Failure({
    code: 'ca-unusable',
    message: `The CA at ${spec.certPath} cannot be used: ${reasons.join(', ')}. It is not replaced, because other hosts may trust it.`,
    hint: `Restore the correct certificate and key at ${spec.certPath} and ${spec.keyPath}, or move both elsewhere to create a new CA.`,
  });
}

async function certificateShortcomings(host: HostReader, spec: CertificateSpec): Promise<readonly string[]> {
  const [cert, key, issuer] = await Promise.all([
    host.read(spec.certPath),
    host.read(spec.keyPath),
    spec.issuer && host.read(spec.issuer.certPath),
  ]);
  return shortcomings(spec, { cert, key, issuer }, new Date());
}

function pathsOf(change: Change): readonly string[] {
  if (change.kind === 'certificate') return [change.certificate.certPath, change.certificate.keyPath];
  return 'path' in change ? [change.path] : [];
}
