// Metrics that the fill of a node can show, each with the note below the node's name.

import type { NodeView } from "$lib/ipc/bindings";
import { count, pluralize, memory, percent } from "$lib/format/number";

type Measure = {
  label: string;
  value: (node: NodeView) => number;
  /** Value of a full node. Defaults to the highest value of all nodes. */
  full?: (node: NodeView) => number;
  note: (node: NodeView) => string;
};

const cpu = (node: NodeView): number => (node.cpus === 0 ? 0 : node.cpu_percent / node.cpus);

export const FILLS = {
  cpu: { label: "CPU", value: cpu, full: () => 100, note: (node) => `CPU ${percent(cpu(node))}` },
  memory: {
    label: "Memory",
    value: (node) => node.used_mib,
    full: (node) => node.memory_mib,
    note: (node) => memory(node.used_mib),
  },
  agents: {
    label: "Agents",
    value: (node) => node.agents,
    note: (node) => pluralize(node.agents, "agent"),
  },
  messages: {
    label: "Messages",
    value: (node) => node.messages_per_s,
    note: (node) => `${count(node.messages_per_s)}/s`,
  },
} satisfies Record<string, Measure>;

export type Fill = keyof typeof FILLS;

/** Formats the value of a full node. */
export function formatFullValue(nodes: readonly NodeView[], fill: Fill): string {
  const { value, full, note }: Measure = FILLS[fill];
  const [first, ...others] = nodes;
  if (full !== undefined || first === undefined) return "100 %";
  return note(
    others.reduce((highest, node) => (value(node) > value(highest) ? node : highest), first),
  );
}

/** Returns the filled share of each node, by its id. */
export function fillsOf(nodes: readonly NodeView[], fill: Fill): Map<string, number> {
  const { value, full }: Measure = FILLS[fill];
  const highest = Math.max(1, ...nodes.map(value));
  return new Map(
    nodes.map((node) => [node.id, Math.min(1, value(node) / (full?.(node) || highest))]),
  );
}
