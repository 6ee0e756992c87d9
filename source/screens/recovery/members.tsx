import { Box } from 'ink';
import type { ReactNode } from 'react';
import type { Diagnosis, ExaminedMember, MemberCondition } from '../../cluster/diagnosis';
import { useWidth } from '../components/display';
import { Indent, Labelled } from '../components/layout';
import { Table } from '../components/table';
import { Line, Paragraph, type Tone } from '../components/text';
import { ROLE_SIGNS } from '../signs';
import { textWidth } from '../terminal/width';
import { conditionText } from './text';

/** The conditions of a member that runs or may run, but has a problem. */
const PRESENT: readonly MemberCondition[] = [
  'node-address',
  'clock-off',
  'full',
  'learner',
  'never-started',
  'absent',
  'unlisted',
  'unasked',
];

function signOf({ condition, role }: ExaminedMember): { readonly glyph: string; readonly tone: Tone } {
  if (condition === 'healthy') return { glyph: ROLE_SIGNS[role === 'none' ? 'absent' : role], tone: 'good' };
  return PRESENT.includes(condition) ? { glyph: '▲', tone: 'warning' } : { glyph: '✘', tone: 'bad' };
}

const roleText = ({ role }: ExaminedMember): string => (role === 'none' ? '' : role);

/** All members in the order of the record: a table, unless names and addresses take more than half of a line. */
export function Members({ members }: Pick<Diagnosis, 'members'>): ReactNode {
  const width = useWidth();
  const fitsTable = members.every(({ name, address }) => textWidth(name + address) <= width / 2);
  return (
    <Indent right={1}>
      {fitsTable ? (
        <Table
          columns={[{}, {}, {}, { wrap: true }]}
          rows={members.map(member => {
            const { glyph, tone } = signOf(member);
            return [
              { text: `${glyph} ${member.name}`, tone },
              roleText(member),
              member.address,
              conditionText(member),
            ];
          })}
        />
      ) : (
        members.map((member, index) => <Member key={index} member={member} />)
      )}
    </Indent>
  );
}

/** A member with its condition below its name. */
function Member({ member }: { readonly member: ExaminedMember }): ReactNode {
  const { glyph, tone } = signOf(member);
  return (
    <Labelled label={glyph} width={2} tone={tone}>
      <Box flexWrap="wrap" columnGap={2}>
        <Line bold>{member.name}</Line>
        <Line>{`${roleText(member)}  ${member.address}`.trim()}</Line>
      </Box>
      <Indent by={2}>
        <Paragraph maxLines={4}>{conditionText(member)}</Paragraph>
      </Indent>
    </Labelled>
  );
}
