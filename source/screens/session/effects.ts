import { failureIn, messageOf, type Failure } from '../../engine/failure';
import type { Listener } from '../../engine/event';
import type { Follow, Installer, RunOptions } from '../../installer';
import type { Offers } from '../offers';
import type { Action, Effect } from '../state';
import { rawAnswers, registryQuestion, type FullAnswers } from '../wizard/answers';

/** The subject of the screens: an installer, or a run that was started elsewhere. */
export type Subject =
  | {
      readonly installer: Installer;
      /** Writes the plan's text to a file and returns its path. */
      readonly savePlan: (text: string) => Promise<string>;
    }
  | { readonly follow: Follow };

/** What an effect needs from its session. */
export interface Performer {
  readonly dispatch: (action: Action) => void;
  /** Receives an event of the checks or the run; the second function shows the pending ones. */
  readonly listen: Listener;
  readonly flush: () => void;
  /** Replaces the installer. */
  use(installer: Installer): void;
  /** ms since 1970. */
  now(): number;
  runOptions(): RunOptions;
}

/** The effects that use the installer. */
export type Asking = Exclude<Effect, { readonly kind: 'exit' | 'stop' | 'stop-now' | 'answer' }>;

/** A run that was refused for an expected reason (not root, another run in progress) ends on the failure screen; a bug does not. */
function refusal(error: unknown): Failure {
  const failure = failureIn(error);
  if (failure === undefined) throw error;
  return failure;
}

/** What happened, and what to do. */
function reasonOf(error: unknown): string {
  const { message, hint = '' } = refusal(error).report;
  return `${message} ${hint}`.trim();
}

/** Performs one effect; its result is sent to the session as an action. Rejects only for a bug. */
export async function perform(
  effect: Asking,
  subject: Subject,
  session: Performer,
  offers?: Offers,
): Promise<void> {
  if ('follow' in subject) {
    if (effect.kind === 'follow') await takePart(subject.follow, session);
    // Without an installer, few other effects are possible.
    if (effect.kind === 'support-bundle') await beyond(effect, offers, session);
    return;
  }
  const { installer, savePlan } = subject;
  switch (effect.kind) {
    case 'ask-versions':
      // A host without a working yum has no list, so the version must be typed.
      session.dispatch({ type: 'offered', versions: await installer.versionsOnOffer().catch(() => []) });
      return;
    case 'validate':
      await validate(effect.answers, installer, session);
      return;
    case 'ask-registry':
      await askRegistry(effect.answers, installer, session);
      return;
    case 'preflight': {
      await installer.preflight(effect.settings, session.listen);
      session.flush();
      const question = await installer.ssh?.next();
      session.dispatch(question === undefined ? { type: 'checked' } : { type: 'ssh', question });
      return;
    }
    case 'answer-ssh':
      session.dispatch({
        type: 'ssh',
        ...(await installer.ssh?.answer(effect.question, effect.answer).then(
          question => ({ question }),
          (error: unknown) => ({ question: effect.question, problem: messageOf(error) }),
        )),
      });
      return;
    case 'plan': {
      const { at } = effect;
      try {
        const plan = await installer.plan(effect.settings);
        session.dispatch({ type: 'planned', plan, ...(at === undefined ? {} : { at }) });
      } catch (error) {
        session.dispatch({ type: 'not-planned', reason: messageOf(error) });
      }
      return;
    }
    case 'save-plan':
      session.dispatch({
        type: 'saved',
        note: await savePlan(effect.text).then(
          path => `The plan was written to ${path}.`,
          (error: unknown) => `The plan could not be written: ${messageOf(error)}`,
        ),
      });
      return;
    case 'save-answers':
      session.dispatch({
        type: 'answers-saved',
        saving: await installer
          .saveAnswers(rawAnswers(effect.answers, installer.defaults), effect.replace)
          .catch((error: unknown) => ({ kind: 'failed', reason: messageOf(error) }) as const),
      });
      return;
    case 'run':
      await takePart(options => installer.run(effect.settings, options), session);
      return;
    case 'load': {
      try {
        const result = await installer.settings({});
        session.dispatch(
          'settings' in result
            ? { type: 'loaded', settings: result.settings }
            : { type: 'not-loaded', problems: result.problems },
        );
      } catch (error) {
        session.dispatch({ type: 'not-opened', reason: reasonOf(error) });
      }
      return;
    }
    case 'examine':
      await examine(installer, session);
      return;
    default:
      await beyond(effect, offers, session);
  }
}

async function examine(installer: Installer, session: Performer): Promise<void> {
  try {
    const found = await installer.examine?.(progress => {
      session.dispatch({ type: 'examining', progress });
    });
    session.dispatch({ type: 'examined', now: session.now(), ...(found === undefined ? {} : { found }) });
  } catch (error) {
    session.dispatch({ type: 'examined', now: session.now(), reason: messageOf(error) });
  }
}

/** Effects outside of the installer. */
async function beyond(
  effect: Extract<Asking, { kind: 'open' | 'doctor' | 'list' | 'stand' | 'support-bundle' | 'follow' }>,
  offers: Offers | undefined,
  session: Performer,
): Promise<void> {
  switch (effect.kind) {
    case 'open':
      try {
        const installer = await offers?.open(effect.changes);
        if (installer !== undefined) session.use(installer);
      } catch (error) {
        session.dispatch({ type: 'not-opened', reason: reasonOf(error) });
      }
      return;
    case 'doctor':
      try {
        const found = await offers?.doctor?.();
        session.dispatch({ type: 'health', now: session.now(), ...(found === undefined ? {} : { found }) });
      } catch (error) {
        session.dispatch({ type: 'health', now: session.now(), reason: messageOf(error) });
      }
      return;
    case 'list': {
      const text = await offers?.list?.(effect.command).catch(reasonOf);
      session.dispatch({ type: 'listed', command: effect.command, text: text ?? '' });
      return;
    }
    case 'stand': {
      const hostState = await offers?.hostState();
      if (hostState !== undefined) session.dispatch({ type: 'stands', hostState });
      return;
    }
    case 'support-bundle': {
      const written = offers?.supportBundle?.();
      const note = await written?.catch((error: unknown) => `could not be written: ${messageOf(error)}`);
      session.dispatch({ type: 'bundled', note: note ?? '' });
      return;
    }
    case 'follow':
  }
}

/** A run, until it ends or the screens close. */
async function takePart(follow: Follow, session: Performer): Promise<void> {
  const outcome = await follow(session.runOptions()).catch(refusal);
  session.flush();
  if (outcome === 'left') return;
  session.dispatch(
    typeof outcome === 'string' ? { type: 'ended', outcome } : { type: 'refused', report: outcome.report },
  );
}

async function validate(answers: FullAnswers, installer: Installer, session: Performer): Promise<void> {
  const result = await installer.settings(rawAnswers(answers, installer.defaults));
  session.dispatch({
    type: 'validated',
    checked:
      'settings' in result
        ? { for: answers, problems: [], settings: result.settings }
        : { for: answers, problems: result.problems },
  });
}

/** Validates only the version and the registry, so that an invalid VIP does not prevent the check of the registry. */
async function askRegistry(answers: FullAnswers, installer: Installer, session: Performer): Promise<void> {
  const { vip, masters } = installer.defaults;
  const about = registryQuestion(answers);
  const raw = rawAnswers({ ...answers, vip, masters }, installer.defaults);
  const result = await installer.settings({ ...raw, vip: '', masters: '' });
  if (!('settings' in result)) {
    session.dispatch({ type: 'registry', for: about });
    return;
  }
  try {
    const status = await installer.registryStatus(result.settings);
    session.dispatch({ type: 'registry', for: about, status });
  } catch (error) {
    session.dispatch({ type: 'registry', for: about, reason: messageOf(error) });
  }
}
