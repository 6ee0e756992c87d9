import type { ReactNode } from 'react';
import type { SshQuestion } from '../../installer';
import { Frame } from '../components/frame';
import type { KeyHint } from '../components/key-hints';
import { Indent } from '../components/layout';
import { Gap, Line, Paragraph } from '../components/text';
import type { ScreenOf, ScreenProps } from '../state';

type Asked<Kind extends SshQuestion['kind']> = Extract<SshQuestion, { readonly kind: Kind }>;

/** A question about a host that ssh cannot log in to. */
export function SshScreen({ state, screen }: ScreenProps<'ssh'>): ReactNode {
  const { question, isTrying, problem } = screen;
  return (
    <Frame title={`${state.product}   ssh to ${question.node.hostname}`} keys={keysOf(screen)}>
      <Indent right={1}>
        {question.kind === 'host-key' ? <HostKey {...question} /> : <Login {...question} screen={screen} />}
        <Gap />
        {isTrying === true && <Line>Connecting …</Line>}
        {isTrying !== true && problem !== undefined && <Paragraph tone="bad">{`✘ ${problem}`}</Paragraph>}
      </Indent>
    </Frame>
  );
}

function keysOf({ question, isTrying }: ScreenOf<'ssh'>): readonly KeyHint[] {
  if (isTrying === true) return [['Ctrl-C', 'quit']];
  if (question.kind === 'host-key')
    return [
      ['y', 'accept'],
      ['n', 'skip this host'],
    ];
  const agent: readonly KeyHint[] = question.hasAgent ? [['tab', 'use your ssh-agent']] : [];
  return [['enter', 'log in'], ...agent, ['esc', 'skip this host']];
}

function HostKey({ node: { hostname, address }, offered }: Asked<'host-key'>): ReactNode {
  return (
    <>
      <Paragraph bold>{`The host key of ${hostname} (${address}) is not known. Is it this one?`}</Paragraph>
      <Gap />
      <Line tone="accent">{`  ${offered.fingerprint}`}</Line>
      <Gap />
      <Paragraph>{`Compare it on the console of ${hostname}, with this command:`}</Paragraph>
      <Line>{'  ls /etc/ssh/*key.pub | xargs -n 1 ssh-keygen -lf'}</Line>
      <Gap />
      <Paragraph>{`If you accept it, it is added to ${offered.knownHosts} now.`}</Paragraph>
    </>
  );
}

function Login({
  node,
  user,
  refused,
  screen,
}: Asked<'login'> & { readonly screen: ScreenOf<'ssh'> }): ReactNode {
  const { hostname, address } = node;
  const { password, earlier, isTrying } = screen;
  const typed = password === '' ? '' : '(typed, not shown)';
  const refusal = refused === 'agent' ? "your agent's keys" : 'that password';
  return (
    <>
      <Paragraph bold>{`${hostname} (${address}) takes no key of this host for ${user}.`}</Paragraph>
      <Gap />
      <Paragraph>
        {`Log in once. The run then creates a key on this master, and authorizes it on ${hostname}: the plan shows that, and "undo" or "nodes remove" takes it away. The password is not kept.`}
      </Paragraph>
      <Gap />
      <Line>
        {`Password of ${user}@${hostname}: ${typed}`}
        <Line tone="accent" bold>
          ▏
        </Line>
      </Line>
      {earlier !== '' && password === '' && <Line>Enter alone tries the previous password.</Line>}
      {refused !== undefined && isTrying !== true && (
        <Line tone="bad">{`✘ ${hostname} has refused ${refusal}.`}</Line>
      )}
    </>
  );
}
