import { type RunState, without } from '../../engine/view/run-types';
import { stepTitle } from '../../engine/view/stage';
import { backTo } from '../failure/keys';
import { plain, type Row } from '../frame/rows';
import { MARK, pressedList } from '../list/list';
import type { ListSheet } from '../list/sheet';
import { STATUS_SIGNS } from '../run/rows';
import { uncovered, type Next, type ScreensState } from '../state';
import type { Key } from '../terminal/decode-keys';
import { cut, wrap } from '../terminal/width';

/** The engine's question with its choices; undefined if there is none. */
export function questionSheet({ run: { question }, size, choice }: ScreensState): ListSheet | undefined {
  if (question === undefined) return undefined;
  const { text, choices } = question;
  return {
    title: 'a question',
    above: [...wrap(text, size.columns - 2).map((line): Row => [{ text: ` ${line}`, bold: true }]), []],
    items: choices.map(({ title }, index) => ({ text: cut(`${index + 1} ${title}`, size.columns - MARK) })),
    marked: choice,
    keys: [
      ['enter', 'answer'],
      ['Ctrl-C', 'stop'],
    ],
  };
}

/** The keys of the engine's question: a number answers directly. */
export function pressedQuestion(state: ScreensState, key: Key): Next {
  const { choices = [] } = state.run.question ?? {};
  const pressed = /^[1-9]$/.test(key)
    ? { chosen: Number(key) - 1 }
    : pressedList(state.choice, choices.length, key);
  if (pressed === undefined) return [state];
  if ('marked' in pressed) return [{ ...state, choice: pressed.marked }];
  const chosen = choices[pressed.chosen];
  return chosen === undefined
    ? [state]
    : [
        { ...state, run: without(state.run, 'question') },
        { kind: 'answer', choice: chosen.id },
      ];
}

/** The steps to which a failed run can go back: those that it reached, latest first. */
function earlierSteps(run: RunState) {
  return run.stages
    .flatMap(stage => stage.steps.map(step => ({ stage: stage.title, ...step })))
    .filter(({ status }) => status !== 'pending')
    .reverse();
}

export function stepsSheet({ run, size, attached }: ScreensState, marked: number): ListSheet {
  const planned = attached !== true;
  return {
    title: 'go back to an earlier step',
    above: [
      plain(
        planned
          ? ' Choose a step to see its plan, and to run from there.'
          : ' Choose a step: the run immediately starts again there.',
      ),
      [],
    ],
    items: earlierSteps(run).map(step => ({
      text: cut(
        `${STATUS_SIGNS[step.status].glyph} ${step.stage} › ${stepTitle(step)} (${step.status})`,
        size.columns - MARK,
      ),
    })),
    marked,
    keys: [
      ['enter', planned ? 'show its plan' : 'start again there'],
      ['esc', 'back'],
    ],
  };
}

export function pressedSteps(state: ScreensState, marked: number, key: Key): Next {
  if (['escape', 'b', 'q'].includes(key)) return [uncovered(state)];
  const steps = earlierSteps(state.run);
  const pressed = pressedList(marked, steps.length, key);
  if (pressed === undefined) return [state];
  if ('marked' in pressed) return [{ ...state, overlay: { kind: 'steps', index: pressed.marked } }];
  const step = steps[pressed.chosen];
  return step === undefined ? [state] : backTo(state, step.id);
}
