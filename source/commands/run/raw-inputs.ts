import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { Answers, Arguments } from '../../installer';
import type { HostReader } from '../../engine/host';
import { secretIn } from '../../inputs/fields';
import type { RawToken, RawInputs } from '../../inputs/load';
import { readNamed } from '../../inputs/named-file';
import type { Problem } from '../../inputs/settings';
import { rawSsh } from '../../inputs/ssh';
import { shownProblem } from '../../inputs/variables-file';

/** The sources of settings other than the command line. */
export interface InputContext {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly workingDirectory: string;
  /** The directory with the variables files of the package. */
  readonly packageRoot: string;
}

/** The settings before any answers: the files are read, but not validated yet. */
interface InputsResult {
  readonly inputs: RawInputs;
  readonly problems: readonly Problem[];
}

function absolute(path: string, around: Pick<InputContext, 'workingDirectory'>): string {
  return isAbsolute(path) ? path : join(around.workingDirectory, path);
}

async function variablesFile(
  host: HostReader,
  args: Arguments,
  around: InputContext,
): Promise<{ readonly file?: { label: string; text: string }; readonly problem?: Problem }> {
  const named = args.variablesFile;
  const candidates =
    named !== undefined
      ? [{ label: named, path: absolute(named, around) }]
      : args.external
        ? [{ label: 'variables.external', path: join(around.packageRoot, 'variables.external') }]
        : [
            { label: 'variables', path: join(around.workingDirectory, 'variables') },
            { label: 'variables', path: join(around.packageRoot, 'variables') },
          ];
  const where = named === undefined && !args.external ? 'default' : 'flag';
  const fileProblem = (value: string, wrong: string, right = 'a readable file') => ({
    problem: { field: 'variables file', value, where, wrong, right },
  });
  for (const { label, path } of candidates) {
    const read = await readNamed(host, path);
    if (read === undefined) {
      // The next file has other values, which must not take the place of those on a disk that is not mounted.
      if ((await host.stat(path)) === undefined) continue;
      return fileProblem(path, 'is a link to a file that does not exist');
    }
    if (named === undefined && (await isShared(host, path, around))) {
      const wrong = 'is in a directory that every user can write to, and decides what root installs';
      const right = 'another working directory; or check the file, and name it with --variables';
      return fileProblem(path, wrong, right);
    }
    if ('text' in read) return { file: { label, text: read.text } };
    return fileProblem(path, read.wrong);
  }
  return where === 'default' ? {} : fileProblem(candidates[0]?.path ?? '', 'does not exist');
}

/** Whether any user may have put the file there. Next to the program, that user could change the program, too. */
async function isShared(host: HostReader, path: string, { packageRoot }: InputContext): Promise<boolean> {
  if (dirname(path) === resolve(packageRoot)) return false;
  return (((await host.stat(dirname(path)))?.mode ?? 0) & 0o002) !== 0;
}

async function tokenOf(
  host: HostReader,
  args: Arguments,
  around: InputContext,
): Promise<{ readonly token?: RawToken; readonly problem?: Problem }> {
  if (args.token !== undefined) return { token: { value: args.token, flag: '--token' } };
  const file = args.tokenFile;
  if (file === undefined) return {};
  const path = absolute(file, around);
  const problem = (wrong: string, right: string) => ({
    problem: shownProblem({ field: '--token-file', value: file, where: 'flag', wrong, right }),
  });
  const read = await readNamed(host, path);
  if (read === undefined) return problem('does not exist', 'a file with the token on its first line');
  if ('wrong' in read) return problem(read.wrong, 'a readable file');
  const { stat } = read;
  if (stat !== undefined && stat.kind === 'file' && (stat.mode & 0o007) !== 0) {
    return problem(`can be read by every user (mode 0${stat.mode.toString(8)})`, 'mode 0600 (chmod 600)');
  }
  return { token: { value: secretIn(read.text), flag: '--token-file' } };
}

/** Collects the settings from the command line, the environment and the files. */
export async function gather(host: HostReader, args: Arguments, around: InputContext): Promise<InputsResult> {
  const [{ file, problem: fileFault }, { token, problem: tokenFault }] = await Promise.all([
    variablesFile(host, args, around),
    tokenOf(host, args, around),
  ]);
  const { vip = '', masters = '', ...flags } = args.answers;
  return {
    problems: [fileFault, tokenFault].filter((problem): problem is Problem => problem !== undefined),
    inputs: {
      answers: {},
      flags,
      ...(args.to === undefined ? {} : { flagNames: { DOCKER_REGISTRY: '--to' } }),
      environment: around.environment,
      ...(file === undefined ? {} : { file }),
      topology: {
        vip,
        masters,
        where: { vip: 'flag', masters: 'flag' },
        ...(args.platform === undefined ? {} : { platform: args.platform }),
        ...(args.ssh === undefined ? {} : { ssh: rawSsh(args.ssh, around.workingDirectory) }),
      },
      ...(token === undefined ? {} : { token }),
    },
  };
}

/** Adds the wizard's answers, which override the other settings. */
export function withAnswers(inputs: RawInputs, answers: Answers): RawInputs {
  const { vip, masters, ...variables } = answers;
  return {
    ...inputs,
    answers: variables,
    topology: {
      ...inputs.topology,
      vip: vip ?? inputs.topology.vip,
      masters: masters ?? inputs.topology.masters,
      where: {
        vip: vip === undefined ? inputs.topology.where.vip : 'answer',
        masters: masters === undefined ? inputs.topology.where.masters : 'answer',
      },
    },
  };
}
