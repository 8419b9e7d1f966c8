// Distribution of tasks over nodes, summed from the counts of agents.

import type { AgentLoadView } from "$lib/ipc/bindings";

/** Tasks of the agents of one node. A null node collects agents that run nowhere. */
export type NodeTasks = {
  node: string | null;
  tasks: number;
  /** Percentage of the busiest node's tasks. */
  share: number;
};

/** Sums the tasks by node, in order of first appearance. */
export function byNode(
  agents: readonly Pick<AgentLoadView, "node" | "assigned">[],
): readonly NodeTasks[] {
  const tasks = new Map<string | null, number>();
  for (const { node = null, assigned } of agents)
    tasks.set(node, (tasks.get(node) ?? 0) + assigned);
  const maxTasks = Math.max(1, ...tasks.values());
  return [...tasks].map(([node, tasks]) => ({ node, tasks, share: (100 * tasks) / maxTasks }));
}
