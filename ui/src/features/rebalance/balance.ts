// Effect of planned moves on the number of agents of each node.

import type { NodeView, PlannedMove } from "$lib/ipc/bindings";

export type Change = { node: string; before: number; after: number };

/** Returns the nodes that gain or lose agents, from the greatest loss to the greatest gain. */
export function agentCountChanges(
  nodes: readonly Pick<NodeView, "id" | "agents">[],
  moves: readonly Pick<PlannedMove, "from" | "to">[],
): Change[] {
  const gains = new Map<string, number>();
  const add = (node: string, delta: number): void =>
    void gains.set(node, (gains.get(node) ?? 0) + delta);
  for (const { from, to } of moves) {
    add(from, -1);
    add(to, 1);
  }
  const agentCounts = new Map(nodes.map(({ id, agents }) => [id, agents]));
  return [...gains]
    .filter(([, gain]) => gain !== 0)
    .map(([node, gain]) => {
      const before = agentCounts.get(node) ?? 0;
      return { node, before, after: Math.max(0, before + gain) };
    })
    .sort((a, b) => a.after - a.before - (b.after - b.before) || (a.node < b.node ? -1 : 1));
}
