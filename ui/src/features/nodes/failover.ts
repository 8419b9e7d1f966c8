// Agents of one node by where they would go.

import type { FailoverTargetView } from "$lib/ipc/bindings";

export type FailoverGroup = {
  key: string;
  /** The node; none if no node is certain. */
  to: string | null;
  /** Why no node is certain. */
  why: string;
  agents: string[];
};

/** Agents without a certain place first, by their reason; then each node with what it would take. */
export function groupByTarget(targets: readonly FailoverTargetView[]): FailoverGroup[] {
  const groups = new Map<string, FailoverGroup>();
  for (const { agent, to, waiting } of targets) {
    const why = waiting.join("; ");
    const key = to ?? ` ${why}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { key, to, why, agents: [agent] });
    else group.agents.push(agent);
  }
  const order = (group: FailoverGroup): number => (group.to === null ? 0 : 1);
  return [...groups.values()].sort(
    (a, b) => order(a) - order(b) || b.agents.length - a.agents.length || (a.key < b.key ? -1 : 1),
  );
}
