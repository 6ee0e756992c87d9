import { expect, it } from 'vitest';
import { certificateStatus, type FoundCertificate } from '../../../source/cluster/certificates/certificates';
import { isDue } from '../../../source/steps/renewal/due';

const MINUTE = 60_000;

it('a certificate that becomes due during a run is left for the next run', () => {
  const made = Date.now() - 14 * MINUTE;
  const found = {
    place: { use: 'apiserver', form: 'pair', ca: { certPath: '/ca.crt', keyPath: '/ca.key' } },
    facts: { notBefore: new Date(made), expires: new Date(made + 20 * MINUTE) },
    ...{ ours: true, outdated: false, endsWithCa: false, status: 'expiring' },
  } as unknown as FoundCertificate;
  const at = (lateAt: number) => ({
    ...{ all: false, minutes: 20, since: new Date(lateAt), lateAt: new Date(lateAt) },
  });
  expect(isDue(found, at(made + 13 * MINUTE))).toBe(false);
  expect(isDue(found, at(made + 14 * MINUTE))).toBe(true);
});

it('a certificate that is not valid yet is renewed only with --all', () => {
  const now = new Date();
  const [notBefore, expires] = [365, 730].map(days => new Date(now.getTime() + days * 1440 * MINUTE)) as [
    Date,
    Date,
  ];
  const found = {
    place: { use: 'apiserver', form: 'pair', ca: { certPath: '/ca.crt', keyPath: '/ca.key' } },
    facts: { notBefore: new Date(notBefore.getTime() - 60 * MINUTE), expires },
    ...{ ours: true, status: certificateStatus({ notBefore, expires }, false, now) },
  } as unknown as FoundCertificate;
  const due = (all: boolean) => isDue(found, { all, minutes: 365 * 1440, since: now, lateAt: now });
  expect([found.status, due(false), due(true)]).toEqual(['not-valid-yet', false, true]);
});
