// Contents of the picture on Home: the agents of each computer, and the broken links.

import { isReachable } from "$lib/format/node";
import type { AgentView, NodeView } from "$lib/ipc/bindings";

import type { Connection } from "./elements";
import type { Move } from "./moves";

/** Agents that a computer runs, and agents that it would take over. */
export type Hosted = { running: AgentView[]; standby: AgentView[] };

export type Placements = {
  byNode: ReadonlyMap<string, Hosted>;
  /** Agents that run on no reachable computer. */
  nowhere: AgentView[];
};

/** Maximum number of arrows of each kind. Further arrows would only repeat these. */
const MAX_ARROWS = 12;

export const HEALTH_MARKS = {
  healthy: { tone: "ok", label: "Healthy" },
  starting: { tone: "moving", label: "Starting" },
  unhealthy: { tone: "bad", label: "Unhealthy" },
  waiting: { tone: "warn", label: "Waiting" },
  stopped: { tone: "idle", label: "Stopped" },
} as const satisfies Record<AgentView["health"], object>;

/** Groups the agents by computer in one pass. Each agent is either running or nowhere. */
export function placeAgents(
  agents: readonly AgentView[],
  nodes: readonly Pick<NodeView, "id" | "state">[],
): Placements {
  const byNode = new Map<string, Hosted>();
  for (const { id, state } of nodes) {
    if (isReachable(state)) byNode.set(id, { running: [], standby: [] });
  }
  const nowhere: AgentView[] = [];
  for (const agent of agents) {
    const isHosted = agent.node !== null && agent.health !== "stopped";
    const host = isHosted ? byNode.get(agent.node ?? "") : undefined;
    (host?.running ?? nowhere).push(agent);
    if (host && agent.takeover) byNode.get(agent.takeover.node)?.standby.push(agent);
  }
  return { byNode, nowhere };
}

/**
 * Returns copies of the `limit` most important agents: unhealthy, then highlighted, then services.
 * Rows change in place, so only a copy makes a component update.
 */
export function mostImportant(
  agents: readonly AgentView[],
  limit: number,
  isHighlighted: (agent: AgentView) => boolean = () => false,
): AgentView[] {
  const rank = (agent: AgentView): number => {
    if (agent.health === "unhealthy" || agent.health === "waiting") return 0;
    if (isHighlighted(agent)) return 1;
    if (agent.kind === "builtin") return 4;
    return agent.kind === "program" ? 3 : 2;
  };
  return agents
    .toSorted((a, b) => rank(a) - rank(b) || (a.id < b.id ? -1 : 1))
    .slice(0, limit)
    .map((agent) => ({ ...agent }));
}

/** Counts of a tile. */
export type Tally = { agents: number; unhealthy: number; brokenLinks: number };

/** Counts the agents and the broken links of each reachable computer, by id. */
export function tally(
  { byNode }: Placements,
  broken: readonly [string, string][],
): Record<string, Tally> {
  const ends = broken.flat();
  const tallies: Record<string, Tally> = {};
  for (const [id, { running }] of byNode) {
    tallies[id] = {
      agents: running.length,
      unhealthy: running.filter(({ health }) => health === "unhealthy").length,
      brokenLinks: ends.filter((end) => end === id).length,
    };
  }
  return tallies;
}

/** Returns the number of rows to show. A last row is shown instead of the count "1 more". */
export const rowLimit = (total: number, max: number): number => (total > max + 1 ? max : total);

/**
 * Returns the pairs of computers that do not reach each other although both run. A computer that is
 * cut off has a broken link to each unreachable member.
 */
export function brokenLinks(
  nodes: readonly Pick<NodeView, "id" | "this" | "state" | "seen_by">[],
  isCutOff: boolean,
): [string, string][] {
  const self = nodes.find((node) => node.this)?.id;
  const reachable = new Set(nodes.filter(({ state }) => isReachable(state)).map(({ id }) => id));
  const pairs = new Map<string, [string, string]>();
  const add = (a: string, b: string) => {
    const pair: [string, string] = a < b ? [a, b] : [b, a];
    pairs.set(pair.join(), pair);
  };
  for (const { id, state, seen_by } of nodes) {
    const opinions = seen_by.filter(({ node }) => reachable.has(node));
    if (reachable.has(id)) {
      for (const opinion of opinions) if (opinion.state === "down") add(id, opinion.node);
    } else if (state === "down" && self !== undefined) {
      if (isCutOff || opinions.some((opinion) => opinion.state === "alive")) add(id, self);
    }
  }
  return [...pairs.values()];
}

/** Returns the lines to draw. The takeovers of a pointed computer replace the recent moves. */
export function connectionsOf(
  { byNode }: Placements,
  moves: ReadonlyMap<string, Move>,
  broken: readonly [string, string][],
  pointed: string | undefined,
): Connection[] {
  const takeovers = (byNode.get(pointed ?? "")?.running ?? []).flatMap(({ id, node, takeover }) =>
    takeover && node !== null
      ? [connect("takeover", [node, `agent ${id}`], [takeover.node, `standby ${id}`])]
      : [],
  );
  const arrows =
    takeovers.length > 0
      ? takeovers
      : [...moves.values()].map(({ name, from, to }) =>
          connect("move", [from, `ghost ${name}`], [to, `agent ${name}`]),
        );
  return [
    ...broken.map(([a, b]) => connect("broken", [a, ""], [b, ""])),
    ...arrows.slice(0, MAX_ARROWS),
  ];
}

function connect(
  kind: Connection["kind"],
  from: [node: string, row: string],
  to: [node: string, row: string],
): Connection {
  return { kind, from: { node: from[0], row: from[1] }, to: { node: to[0], row: to[1] } };
}

/** Returns the number of columns that spreads `cards` evenly over the fewest rows. */
export function columnCount(cards: number, maxColumns: number): number {
  const rows = Math.ceil(cards / Math.max(1, maxColumns));
  return Math.max(1, Math.ceil(cards / Math.max(1, rows)));
}
