import { expect, it } from 'vitest';
import { printedBy } from '../support/printed';
import { temporaryDirectory } from '../support/temporary-directory';

it.each(['images list', 'plan'])(
  '%s reports a missing variables file, but not what it would set',
  async command => {
    const words = `${command} --variables none --kube-version 1.20`.split(' ');
    const { code, printed } = await printedBy(temporaryDirectory(), ...words);
    expect(printed).toMatch(/^2 things[^]*none" does not exist[^]*"1.20" is not a full version/);
    expect(code).toBe(3);
  },
);
