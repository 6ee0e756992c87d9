import type { ReactNode } from 'react';
import { useWidth } from '../components/display';
import { Table } from '../components/table';
import { Line } from '../components/text';
import { textWidth } from '../terminal/width';
import { isMaster, type SummaryNode } from './text';

interface NodesProps {
  readonly nodes: readonly SummaryNode[];
}

const FACTS = ['address', 'roles', 'status', 'version'] as const;
const GAP = 3;
const SHORTEST_NAME = 12;

/** Only names are cut, at their end: the hostnames of a cloud usually differ at their beginning. */
export function NodeTable({ nodes }: NodesProps): ReactNode {
  const widths = FACTS.map(fact => Math.max(fact.length, ...nodes.map(node => textWidth(node[fact]))));
  const free = widths.reduce((rest, width) => rest - width - GAP, useWidth());
  return (
    <Table
      gap={GAP}
      columns={[
        { title: 'node', maxWidth: Math.max(SHORTEST_NAME, free) },
        ...FACTS.map(title => ({ title })),
      ]}
      rows={nodes.map(node => [node.name, ...FACTS.map(fact => node[fact])])}
    />
  );
}

const FOLDED_NODES = 6;

const isReady = ({ status }: SummaryNode): boolean => status === 'Ready';
const rank = (node: SummaryNode): number => (isMaster(node) ? 0 : isReady(node) ? 2 : 1);

/** Of many nodes, the masters come first, and then those that are not Ready. */
export function FirstNodes({ nodes }: NodesProps): ReactNode {
  if (nodes.length <= FOLDED_NODES + 1) return <NodeTable nodes={nodes} />;
  const sorted = [...nodes].sort((one, other) => rank(one) - rank(other));
  const more = sorted.slice(FOLDED_NODES);
  return (
    <>
      <NodeTable nodes={sorted.slice(0, FOLDED_NODES)} />
      <Line>
        and {more.length} more, {more.filter(isReady).length} of them Ready: see kube-el7-install nodes
      </Line>
    </>
  );
}
