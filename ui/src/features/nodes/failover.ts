// Agents of one node, grouped by failover target.

import type { FailoverTargetView } from "$lib/ipc/bindings";

export type FailoverGroup = {
  key: string;
  /** Target node; null if no target is certain. */
  to: string | null;
  /** Reason why no target is certain. */
  why: string;
  agents: string[];
};

/** Groups agents by target. Agents without a certain target come first, grouped by reason. */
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
