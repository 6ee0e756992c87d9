// What the screens ask where ssh does not get in: whether a host key is the right one, and for a way to log in once.
import { appendFile, mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { failureIn, type FailureReport } from '../engine/failure';
import { Secret } from '../engine/secret';
import type { Node } from '../hosts/node';
import { isUnknownKey } from '../hosts/ssh-failures';
import type { Lent } from '../hosts/ssh-login';
import type { SshAccess } from '../inputs/settings';
import type { LentLogin, SshAnswer, SshQuestion, SshSetup } from '../installer';

/** A host key that has changed is never offered: that is what an attack looks like. */
export function isAnswerable(refusal: FailureReport): boolean {
  return refusal.code === 'ssh-login' || isUnknownKey(refusal);
}

export function lentOf({ with: lent }: LentLogin): Lent {
  return 'password' in lent ? { password: new Secret(lent.password) } : lent;
}

/** Asks about one host after the other, and keeps the logins that have worked. */
export class SshQuestions implements SshSetup {
  #access: SshAccess = {};
  #nodes: readonly Node[] = [];

  /** `agent` is the socket of the operator's ssh-agent; `ssh` is the program's name, which tests replace. */
  constructor(
    public logins: readonly LentLogin[],
    private readonly agent: string | undefined,
    private readonly ssh?: string,
  ) {}

  /** Sets the hosts to ask about. */
  about(nodes: readonly Node[], access: SshAccess | undefined): void {
    [this.#nodes, this.#access] = [nodes, access ?? {}];
  }

  async next(): Promise<SshQuestion | undefined> {
    for (const node of this.#nodes) {
      const question = await this.#tryLogin(node);
      if (question !== undefined) return question;
      this.#skip(node);
    }
    return undefined;
  }

  async answer(question: SshQuestion, answer: SshAnswer): Promise<SshQuestion | undefined> {
    const { node } = question;
    if (answer.kind === 'skip') this.#skip(node);
    else if (question.kind === 'host-key')
      await addLines(question.offered.knownHosts, question.offered.lines);
    else {
      const lent = answer.kind === 'password' ? { password: answer.password } : { agent: this.agent ?? '' };
      const login = { node, user: question.user, with: lent };
      const again = await this.#tryLogin(node, login);
      if (again?.kind === 'login')
        return { ...again, refused: answer.kind === 'password' ? 'password' : 'agent' };
      this.logins = [...this.logins.filter(one => one.node.hostname !== node.hostname), login];
      this.#skip(node);
    }
    return this.next();
  }

  #skip(node: Node): void {
    this.#nodes = this.#nodes.filter(({ hostname }) => hostname !== node.hostname);
  }

  /** Undefined if it works, or fails for a cause that the checks will name. */
  async #tryLogin(node: Node, lent?: LentLogin): Promise<SshQuestion | undefined> {
    const { SshConnection } = await import('../hosts/ssh-connection');
    const connection = new SshConnection({ ...node, ...this.#access, lent: lent && lentOf(lent) }, this.ssh);
    try {
      await connection.look(':', '', 30_000);
      return undefined;
    } catch (error) {
      const refusal = failureIn(error)?.report;
      if (refusal === undefined) throw error;
      const { login } = connection;
      if (refusal.code === 'ssh-login')
        return { kind: 'login', node, user: login.attempt.user, hasAgent: this.agent !== undefined };
      const offered = isUnknownKey(refusal) ? await login.offeredKey() : undefined;
      return offered && { kind: 'host-key', node, offered };
    } finally {
      await connection.close();
    }
  }
}

async function addLines(path: string, lines: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const before = await readFile(path, 'latin1').catch(() => '');
  await appendFile(path, /[^\n]$/.test(before) ? `\n${lines}` : lines, { mode: 0o600 });
}
