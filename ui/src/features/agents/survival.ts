// Remedies for an agent that has no failover target.

import type { AgentView, CandidateView, NodeView, PlacementStrategy } from "$lib/ipc/bindings";

/** Action that makes another computer eligible. */
export type Remedy =
  { kind: "connect" } | { kind: "edit" } | { kind: "allow" | "uncordon"; node: NodeView };

/** Returns `undefined` if no single action helps: the placement lists every reason. */
export function remedyOf(
  agent: Pick<AgentView, "node" | "owner" | "runtime">,
  strategy: PlacementStrategy | undefined,
  candidates: readonly Pick<CandidateView, "node" | "excluded">[],
  nodes: readonly NodeView[],
): Remedy | undefined {
  const others = nodes.filter(({ id, state }) => id !== agent.node && state === "alive");
  if (others.length === 0) return { kind: "connect" };
  if (strategy === "pinned") return { kind: "edit" };
  const isForeign = (node: NodeView) =>
    agent.runtime.kind !== "builtin" && node.programs === "own" && node.id !== agent.owner;
  const isCordoned = ({ scheduling }: NodeView) =>
    scheduling?.cordoned === true && scheduling.drain === null && !scheduling.leaving;
  // Only a node that is excluded for a single reason can be fixed by one action.
  const near = new Set(
    candidates.flatMap(({ node, excluded }) => (excluded.length === 1 ? node : [])),
  );
  const within = others.filter(({ id }) => near.has(id));
  const shy = within.find(isForeign);
  if (shy) return { kind: "allow", node: shy };
  const closed = within.find(isCordoned);
  return closed && { kind: "uncordon", node: closed };
}
