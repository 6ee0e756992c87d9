import { expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { run } from '../../source/engine/change';
import { FakeHost } from '../support/fake-host';

it('the hint for a failed command does not repeat a long script', async () => {
  const host = new FakeHost().answer(/^sh /, { code: 1 });
  const change = run('Copy', ['sh', '-c', 'a\nb\nc\nd', 'sh', 'copy'], 1000);
  const ignore = () => undefined;
  await expect(
    changesOn(host).perform(change, { output: ignore, note: ignore, secret: ignore }),
  ).rejects.toMatchObject({
    report: { hint: expect.stringMatching(/was: sh -c SCRIPT sh copy$/) as string },
  });
});
