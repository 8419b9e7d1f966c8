// Agents of one node, grouped by failover target.

import type { FailoverTargetView } from "$lib/ipc/bindings";

export type FailoverGroup = {
  key: string;
  /** Target node; null if the agents have no guaranteed target. */
  to: string | null;
  /** Reason why the agents have no guaranteed target. */
  why: string;
  agents: string[];
};

/**
 * Groups agents by failover target, the largest group first. Agents without a target precede all
 * groups, and are grouped by reason.
 */
export function groupByTarget(targets: readonly FailoverTargetView[]): FailoverGroup[] {
  const groups = new Map<string, FailoverGroup>();
  for (const { agent, to, waiting } of targets) {
    const why = waiting.join("; ");
    // The leading space keeps a reason from colliding with a node id.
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
