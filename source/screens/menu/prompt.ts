import { openOther } from '../flow';
import { plain, type Row } from '../frame/rows';
import { fieldRow, typed } from '../frame/text-field';
import type { Next, ScreenOf, ScreensState } from '../state';
import type { Key } from '../terminal/keys';

type Prompt = NonNullable<ScreenOf<'menu'>['prompt']>;

const QUESTIONS: Readonly<Record<Prompt['id'], string>> = {
  'masters add': 'Which hosts become masters? Type their names, with commas.',
  'masters remove': 'Which masters are removed? Type their names, with commas.',
  version: 'Which version of Kubernetes? Type all three numbers, such as 1.21.14.',
};

/** Enter opens the checks of the command, which also validates the operands. */
export function pressedPrompt(state: ScreensState, { id, field }: Prompt, key: Key): Next {
  const menu = { kind: 'menu', more: true, mark: id } as const;
  if (key === 'escape') return [{ ...state, screen: menu }];
  const isList = id !== 'version';
  const words = (isList ? field.value.split(',') : [field.value]).filter(word => word !== '');
  if (key === 'enter' && words.length > 0)
    return openOther(state, { command: isList ? id : 'upgrade', words }, 'check');
  const next = typed(field, isList && key === ' ' ? ',' : key) ?? field;
  return [{ ...state, screen: { ...menu, prompt: { id, field: next } } }];
}

export function promptRows({ id, field }: Prompt, columns: number): readonly Row[] {
  return [
    [{ text: ` ${QUESTIONS[id]}`, bold: true }],
    fieldRow(field, columns),
    [],
    plain(' The checks and the plan follow. Nothing is changed before you confirm it.'),
  ];
}
