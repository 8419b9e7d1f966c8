// Hit testing on the map, and the tooltip of each target.

import type { AgentView, NodeView } from "$lib/ipc/bindings";
import { statusOf, STATUSES } from "$lib/format/agent";
import { isReachable, nodeStatus } from "$lib/format/node";
import { pluralize } from "$lib/format/number";

import { type Fill, FILLS } from "./fill";
import type { Scene } from "./scene";

export type Target = { kind: "node" | "agent"; id: string; x: number; y: number };

/** Hit radius of a dot, which is larger than the dot. */
const DOT_REACH = 6;

export function targetAt(scene: Scene, x: number, y: number): Target | undefined {
  const dot = scene.dots.find((dot) => Math.hypot(dot.x - x, dot.y - y) < DOT_REACH);
  if (dot !== undefined) return { kind: "agent", ...dot };
  const half = scene.layout.size / 2 + 4;
  const node = scene.nodes.find(
    (node) => Math.abs(node.x - x) < half && Math.abs(node.y - y) < half,
  );
  return node === undefined ? undefined : { kind: "node", ...node };
}

export function hintOf(
  { kind, id }: Target,
  { nodes, agents, fill }: { nodes: readonly NodeView[]; agents: readonly AgentView[]; fill: Fill },
): { title: string; note: string } {
  const node = nodes.find((node) => node.id === id);
  if (kind === "node" && node !== undefined) {
    const parts = [nodeStatus(node).label, pluralize(node.agents, "agent")];
    if (fill !== "agents" && isReachable(node.state)) parts.push(FILLS[fill].note(node));
    return { title: node.name, note: parts.join(", ") };
  }
  const agent = agents.find((agent) => agent.id === id);
  return { title: id, note: agent ? STATUSES[statusOf(agent)].label : "" };
}
