import { expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { run } from '../../source/engine/change';
import { FakeHost } from '../support/fake-host';

it('the report of a failed command has neither its long script nor its colors', async () => {
  const host = new FakeHost().answer(/^sh /, { code: 1, stdout: '\x1b[0;37mOS\x1b[0m: Linux' });
  const change = run('Copy', ['sh', '-c', 'a\nb\nc\nd', 'sh', 'copy'], 1000);
  const ignore = () => undefined;
  await expect(
    changesOn(host).perform(change, { output: ignore, note: ignore, secret: ignore }),
  ).rejects.toMatchObject({
    report: { seen: ['OS: Linux'], hint: expect.stringMatching(/was: sh -c SCRIPT sh copy$/) as string },
  });
});
