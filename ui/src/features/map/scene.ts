// Scene of the map as plain arrays: built when data changes, drawn by `draw.ts`.

import type { AgentView, NodeView, TrafficView } from "$lib/ipc/bindings";
import { statusOf, STATUSES, type Tone } from "$lib/format/agent";
import { freshness, isReachable, nodeStatus, schedulingStatus } from "$lib/format/node";
import { formatMicros } from "$lib/format/number";

import { type Fill, FILLS, fillsOf } from "./fill";
import { dotOffset, labelBoxes, layout, type Layout, rimOf } from "./layout";
import { Slots } from "./slots";

export type NodeShape = {
  id: string;
  name: string;
  x: number;
  y: number;
  this: boolean;
  state: NodeView["state"];
  /** Share that is filled; null: no data. */
  fill: number | null;
  /** True if the data is a few seconds old. */
  aging: boolean;
  note: string;
  /** Label of a node that accepts no agents; otherwise empty. */
  badge: string;
  /** Number of agents for whose dots there is no room. */
  hidden: number;
};
export type Dot = { id: string; x: number; y: number; tone: Tone };
export type Edge = {
  id: string;
  x1: number;
  y1: number;
  x2: number;
  y2: number;
  width: number;
  /** `true` for a link that fails or delays heartbeats. */
  broken: boolean;
  rtt_us: number;
  /** Messages per second in each direction. */
  sent: number;
  received: number;
  note: string;
};
export type Scene = { layout: Layout; nodes: NodeShape[]; dots: Dot[]; edges: Edge[] };

export type Input = {
  nodes: readonly NodeView[];
  agents: readonly AgentView[];
  traffic: readonly TrafficView[];
  fill: Fill;
  width: number;
  height: number;
};

/** Percentage of late heartbeats from which a link is drawn as broken. */
const BROKEN_LATE_PERCENT = 10;

/**
 * Returns a key of everything that must be redrawn at once: the nodes, and the node and status of
 * each agent. A change of metrics leaves the key equal.
 */
export function outline(nodes: readonly NodeView[], agents: readonly AgentView[]): string {
  const nodeKeys = nodes.map((node) => `${node.id} ${node.state} ${nodeStatus(node).label}`);
  const agentKeys = agents.map((agent) => `${agent.id} ${agent.node} ${statusOf(agent)}`);
  return `${nodeKeys.join()};${agentKeys.join()}`;
}

export class SceneBuilder {
  readonly #slots = new Slots();

  build({ nodes, agents, traffic, fill, width, height }: Input): Scene {
    const byNode = new Map<string, AgentView[]>();
    for (const agent of agents) {
      if (agent.node === null) continue;
      const list = byNode.get(agent.node);
      if (list === undefined) byNode.set(agent.node, [agent]);
      else list.push(agent);
    }
    const maxAgents = Math.max(0, ...[...byNode.values()].map((list) => list.length));
    const self = nodes.find((node) => node.this);
    const plan = layout(
      nodes.map((node) => node.id),
      self?.id,
      { width, height, agents: capacityFor(maxAgents) },
    );
    const nodesById = new Map(nodes.map((node) => [node.id, node]));
    const fillShares = fillsOf(nodes, fill);
    const dots: Dot[] = [];
    const shapes = plan.places.flatMap(({ id, x, y }): NodeShape[] => {
      const node = nodesById.get(id);
      if (node === undefined) return [];
      const nodeAgents = byNode.get(id) ?? [];
      const slots = this.#slots.assign(
        id,
        nodeAgents.map((agent) => agent.id),
      );
      let hidden = 0;
      for (const agent of nodeAgents) {
        const offset = dotOffset(slots.get(agent.id) ?? 0, plan);
        if (offset === undefined) hidden += 1;
        else {
          const { tone } = STATUSES[statusOf(agent)];
          dots.push({ id: agent.id, x: x + offset.x, y: y + offset.y, tone });
        }
      }
      const badge =
        node.scheduling === undefined ? "" : schedulingStatus(node.scheduling).label.toLowerCase();
      const shape = { id, name: node.name, x, y, this: node.this, state: node.state };
      const age = freshness(node.state);
      return [
        {
          ...shape,
          fill: age === "none" ? null : (fillShares.get(id) ?? 0),
          aging: age === "aging",
          note: age === "none" ? "" : FILLS[fill].note(node),
          badge,
          hidden,
        },
      ];
    });
    const links = [
      ...disputedLinks(shapes, nodesById, plan),
      ...edges(shapes, nodesById, traffic, plan),
    ];
    return { layout: plan, nodes: shapes, dots, edges: links };
  }
}

/**
 * Returns links between two other nodes where one disagrees with this node about the reachability
 * of the other.
 */
function disputedLinks(
  shapes: readonly NodeShape[],
  nodesById: ReadonlyMap<string, NodeView>,
  plan: Layout,
): Edge[] {
  const byId = new Map(shapes.map((shape) => [shape.id, shape]));
  const pairs = new Map<string, Edge>();
  for (const shape of shapes) {
    for (const { node, state } of nodesById.get(shape.id)?.seen_by ?? []) {
      const reporter = byId.get(node);
      if (reporter === undefined || (state !== "alive" && state !== "down")) continue;
      const id = [shape.id, node].toSorted().join(" ");
      const line = lineBetween(shape, reporter, plan);
      const idleLink = { width: 1.5, rtt_us: 0, sent: 0, received: 0, note: "" };
      pairs.set(id, { id, ...line, ...idleLink, broken: state === "down" });
    }
  }
  return [...pairs.values()];
}

/** Returns the links from this node to each reachable member. */
function edges(
  shapes: readonly NodeShape[],
  nodesById: ReadonlyMap<string, NodeView>,
  traffic: readonly TrafficView[],
  plan: Layout,
): Edge[] {
  const self = shapes.find((shape) => shape.this);
  if (self === undefined) return [];
  const rates = new Map(traffic.map((row) => [row.id, row]));
  return shapes.flatMap((shape): Edge[] => {
    const link = nodesById.get(shape.id)?.link;
    if (shape.this || link == null || !isReachable(shape.state)) return [];
    const rate = rates.get(shape.id);
    const sent = rate?.sent_per_s ?? 0;
    const received = rate?.received_per_s ?? 0;
    return [
      {
        id: shape.id,
        ...lineBetween(self, shape, plan),
        width: 1 + Math.min(3, Math.log10(1 + sent + received)),
        broken: shape.state !== "alive" || link.late_percent >= BROKEN_LATE_PERCENT,
        rtt_us: link.rtt_us,
        sent,
        received,
        note: formatMicros(link.rtt_us),
      },
    ];
  });
}

type Point = { x: number; y: number };

function lineBetween(
  a: NodeShape,
  b: NodeShape,
  plan: Layout,
): Pick<Edge, "x1" | "y1" | "x2" | "y2"> {
  const [from, to] = [exitPoint(a, b, plan), exitPoint(b, a, plan)];
  return { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
}

/** Returns the point at which the line from `node` to `target` leaves the node and its label. */
function exitPoint(node: NodeShape, target: Point, plan: Layout): Point {
  const { x, y } = node;
  const [dx, dy] = [target.x - x, target.y - y];
  const rim = Math.min(0.45, rimOf(plan) / Math.max(1, Math.hypot(dx, dy)));
  const fraction = Math.max(rim, labelExit(node.name, dx, dy, plan));
  return { x: x + dx * fraction, y: y + dy * fraction };
}

/**
 * Returns the fraction of a line that lies before the far edge of the label; zero if the line
 * misses the label.
 */
function labelExit(name: string, dx: number, dy: number, plan: Layout): number {
  if (!plan.roomy || dy <= 0) return 0;
  const fractions = labelBoxes(name, plan).map(({ half, top, bottom }) => {
    const sideFraction = half / Math.max(1, Math.abs(dx));
    return sideFraction * dy < top ? 0 : Math.min(sideFraction, bottom / dy, 1);
  });
  return Math.max(...fractions);
}

/** Rounds the capacity up in steps, so that one more agent moves nothing. */
function capacityFor(agents: number): number {
  return [12, 30, 56].find((room) => agents <= room) ?? 120;
}
