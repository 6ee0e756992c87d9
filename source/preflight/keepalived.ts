import { apiAccess } from '../cluster/access';
import { readRecord } from '../cluster/record/record';
import { apiSilent, type fatal, type Check, check, ok } from '../engine/check';
import { listed } from '../engine/format';
import { KEEPALIVED_MANIFEST, KEEPALIVED_CONFIGURATION } from '../hosts/paths';
import { askNodes, isReporting, masterReport } from '../kubernetes/masters/node';

/** Manually edited files are not updated. keepalived would then never get new addresses or CAs, and two masters could take the VIP. */
export function keepalivedRestarts(
  problem: typeof fatal,
  {
    leaving = [],
    files = [KEEPALIVED_MANIFEST, KEEPALIVED_CONFIGURATION],
  }: Partial<Record<'leaving' | 'files', readonly string[] | undefined>> = {},
): Check {
  return check('keepalived', 'keepalived', async host => {
    const record = await readRecord(host);
    const nodes = record === undefined ? [] : await askNodes(host, apiAccess(record.here));
    if (nodes === undefined) return apiSilent("edits of keepalived's files");
    const findings = files.flatMap(path => {
      const edited = nodes
        .filter(node => isReporting(node) && masterReport(node)?.changed.includes(path))
        .map(({ metadata }) => metadata.name)
        .filter(name => !leaving.some(one => one.toLowerCase() === name));
      if (edited.length === 0) return [];
      return problem(
        `${path} on ${listed(edited)} was changed by someone else, so keepalived there cannot be restarted with its new configuration`,
        `Move the file away there, on one master after the other: the stored version is restored within a minute. Repeat your change afterwards.`,
      );
    });
    return findings.length === 0 ? ok('nobody else has changed its files') : findings;
  });
}
