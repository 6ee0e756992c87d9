import { expect, it } from 'vitest';
import { COREFILE_TO_COME, withUpstream } from '../../../source/kubernetes/addons/corefile';

const none = withUpstream(COREFILE_TO_COME, []);
const named = withUpstream(COREFILE_TO_COME, ['10.0.0.2']);

it.each([
  ['added below the comment', none.replace('can use\n', 'can use\n    forward . 10.1.1.1\n')],
  ['added elsewhere', none.replace('# loop\n', '# loop\n    forward . 10.1.1.1\n')],
  ['edited', named.replace('forward . 10.0.0.2', 'forward . 10.1.1.1')],
  ['extended', named.replace('forward . 10.0.0.2', 'forward . 10.0.0.2 10.1.1.1')],
  ['given options', named.replace('forward . 10.0.0.2', 'forward . 10.0.0.2 {\n policy sequential\n }')],
])('a forward line that an operator has %s stays', (_, edited) => {
  expect([none, named]).not.toContain(edited);
  for (const servers of [[], ['10.0.0.3']]) expect(withUpstream(edited, servers)).toBe(edited);
});

it("the installer's line is still updated next to an operator's stub domain", () => {
  const stub = 'corp.example:53 {\n    forward . 10.1.1.1\n}\n';
  expect(withUpstream(stub + none + stub, ['10.0.0.2'])).toBe(stub + named + stub);
});
