// Remedies for an agent that has no failover target.

import type { AgentView, CandidateView, NodeView, PlacementStrategy } from "$lib/ipc/bindings";

/** Action that makes another computer eligible. */
export type Remedy =
  { kind: "connect" } | { kind: "edit" } | { kind: "allow" | "uncordon"; node: NodeView };

/**
 * Returns the single action that gives the agent a failover target; `undefined` if no single action
 * is enough.
 */
export function remedyOf(
  agent: Pick<AgentView, "node" | "owner" | "runtime">,
  strategy: PlacementStrategy | undefined,
  candidates: readonly Pick<CandidateView, "node" | "excluded">[],
  nodes: readonly NodeView[],
): Remedy | undefined {
  const otherNodes = nodes.filter(({ id, state }) => id !== agent.node && state === "alive");
  if (strategy === "pinned") return otherNodes.length > 0 ? { kind: "edit" } : undefined;
  if (otherNodes.length === 0) return { kind: "connect" };
  const rejectsForeignPrograms = (node: NodeView) =>
    agent.runtime.kind !== "builtin" && node.programs === "own" && node.id !== agent.owner;
  const isCordoned = ({ scheduling }: NodeView) =>
    scheduling?.cordoned === true && scheduling.drain === null && !scheduling.leaving;
  // Only a node that is excluded for a single reason can be fixed by one action.
  const fixableIds = new Set(
    candidates.flatMap(({ node, excluded }) => (excluded.length === 1 ? node : [])),
  );
  const fixableNodes = otherNodes.filter(({ id }) => fixableIds.has(id));
  const restrictedNode = fixableNodes.find(rejectsForeignPrograms);
  if (restrictedNode) return { kind: "allow", node: restrictedNode };
  const cordonedNode = fixableNodes.find(isCordoned);
  return cordonedNode && { kind: "uncordon", node: cordonedNode };
}
