import { expect, it } from 'vitest';
import { operandsOf } from '../../../source/inputs/operand-forms';
import { usesNamed } from '../../../source/commands/certs/renew/names';

const uses = (...words) => usesNamed(operandsOf('certs renew', words)).uses;

it('takes a name with a comma for one certificate', () => {
  expect(uses('etcd, to its clients')).toEqual(['etcd, to its clients']);
});

it.each([[['apiserver,scheduler']], [['apiserver; scheduler']], [['apiserver,', 'scheduler']]])(
  'takes %j for a list',
  words => expect(uses(...words)).toEqual(['apiserver', 'scheduler']),
);
