import { expect, it } from 'vitest';
import { Opened } from './support/opened';

it('a terminal that reports 0 by 0 is drawn as 80 by 24', async () => {
  const usual = await new Opened({ columns: 80, rows: 24 }).sees('1.20.15');
  const serial = await new Opened({ columns: 80, rows: 24, reports: { columns: 0, rows: 0 } }).sees(
    '1.20.15',
  );
  expect(serial.frame).toBe(usual.frame);
});

it('a frame is complete after keys and a resize', async () => {
  const resized = await new Opened({}).sees('1.20.15');
  await resized.press('tab', 'x').sees('images found');
  resized.terminal.resize(100, 30);
  const large = await new Opened({ columns: 100, rows: 30 }).sees('1.20.15');
  await large.press('tab', 'x').sees('images found');
  for (const screens of [resized, large]) await screens.press('backtab').sees('1.23.17');
  expect(resized.frame).toBe(large.frame);
});
