// Rebuilds the instances of agents from events: node, start, end, and the reason for each move.

import type { AgentView, EventRecord, EventKind, NodeView, PlacedFor } from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { eachAgent } from "$lib/format/event";

/** Kinds of events about instances, and about cordoned or unreachable nodes. */
export const INSTANCE_KINDS = [
  "agent_placed",
  "agent_started",
  "agent_exited",
  "agent_handed_over",
  "agent_removed",
  "claim_lost",
  "node_started",
  "member_down",
  "member_up",
  "node_cordoned",
  "drain_requested",
] as const satisfies readonly EventKind["kind"][];

/** Labels of the arrows between two instances. */
const PLACEMENT_REASONS = {
  unplaced: "not running",
  node_down: "its node went offline",
  restart: "restart",
  requested: "requested",
  relation: "a related agent stopped",
} as const satisfies Record<PlacedFor, string>;

/** Outcome of an instance; `runs` until it ends. */
export type End = "runs" | "ended" | "failed" | "lost" | "moved";

export type Instance = {
  id: string;
  agent: string;
  node: string;
  from: number;
  /** True if `from` is the start. Otherwise the instance started earlier. */
  known: boolean;
  /** End time; null while the instance runs. */
  until: number | null;
  /** Times of restarts on the same node. */
  restarts: number[];
  end: End;
  /** Description of the end. */
  how: string;
  /** Previous node and the reason for the move, if the agent came from another node. */
  cameFrom: { node: string; at: number; why: string } | null;
};

/** Period in which a node accepts no agents. */
export type CordonPeriod = { node: string; from: number; until: number | null; drain: boolean };

export type History = { instances: Instance[]; cordons: CordonPeriod[] };

type Present = {
  agents: readonly Pick<AgentView, "id" | "node" | "since" | "phase">[];
  nodes: readonly Pick<NodeView, "id" | "scheduling">[];
};

/**
 * Rebuilds instances from `events`, oldest first. `present` supplies agents that started before the
 * first event. An instance without a start event begins at `start`.
 */
export function instancesOf(
  events: readonly EventRecord[],
  present: Present,
  start: number,
): History {
  const book = new Book(start);
  for (const event of events.flatMap(eachAgent)) book.read(event);
  return book.close(present);
}

class Book {
  readonly #start: number;
  readonly #instances: Instance[] = [];
  readonly #cordons: CordonPeriod[] = [];
  /** Running instances, by `NODE AGENT`. */
  readonly #open = new Map<string, Instance>();
  /** Keys `NODE AGENT` of all instances seen so far. */
  readonly #known = new Set<string>();
  /** Newest instance of each agent. */
  readonly #last = new Map<string, Instance>();
  readonly #reasons = new Map<string, string>();
  /** Placement times of agents that have not started yet, by `NODE AGENT`. */
  readonly #placed = new Map<string, number>();
  readonly #closed = new Map<string, CordonPeriod>();

  constructor(start: number) {
    this.#start = start;
  }

  read({ origin, stamp, fact }: EventRecord): void {
    // A repeated event is recorded late, and may stand for several occurrences.
    const first = fact.since ?? stamp.wall;
    const at = fact.times === 1 ? first : stamp.wall;
    switch (fact.kind) {
      case "agent_placed":
        this.#reasons.set(`${origin} ${fact.name}`, PLACEMENT_REASONS[fact.reason]);
        this.#placed.set(`${origin} ${fact.name}`, first);
        return;
      case "agent_started":
        this.#started(origin, fact.name, first);
        return;
      case "agent_exited":
        if (fact.next === "starting" || fact.next === "backing_off") {
          this.#currentInstance(origin, fact.name);
          return;
        }
        this.#ended(origin, fact.name, at, {
          end: fact.next === "failed" ? "failed" : "ended",
          how: exitCause(fact.reason),
        });
        return;
      case "agent_handed_over":
        this.#reasons.set(`${fact.to} ${fact.name}`, "moved with its state");
        this.#ended(origin, fact.name, at, { end: "moved", how: "handed over" });
        return;
      case "claim_lost":
        if (this.#open.has(`${origin} ${fact.name}`)) {
          this.#ended(origin, fact.name, at, { end: "ended", how: "stopped as a duplicate" });
        }
        return;
      case "agent_removed":
        for (const instance of this.#of((instance) => instance.agent === fact.name)) {
          this.#ended(instance.node, instance.agent, at, { end: "ended", how: "removed" });
        }
        return;
      case "node_started":
        this.#nodeGone(origin, at, "its node restarted");
        return;
      case "member_down":
        this.#nodeGone(fact.node, at, "its node went offline");
        return;
      case "node_cordoned":
        this.#schedule(fact.node, at, fact.cordoned ? "cordon" : "open");
        return;
      case "drain_requested":
        this.#schedule(fact.node, at, "drain");
        return;
      default:
        return;
    }
  }

  close({ agents, nodes }: Present): History {
    for (const { id, node, since, phase } of agents) {
      if (node === null || phase === null || phase === "failed" || phase === "finished") continue;
      if (!this.#open.has(`${node} ${id}`)) this.#addUnrecorded(node, id, since ?? 0);
    }
    for (const { id, scheduling } of nodes) {
      if (scheduling === undefined || this.#closed.has(id)) continue;
      this.#schedule(id, this.#start, scheduling.drain === null ? "cordon" : "drain");
    }
    return { instances: this.#instances, cordons: this.#cordons };
  }

  #started(node: string, agent: string, at: number): void {
    const instance = this.#open.get(`${node} ${agent}`);
    if (instance === undefined) this.#begin(node, agent, at);
    else if (instance.from < at) instance.restarts.push(at);
  }

  /**
   * Adds a running agent without a start event: it started earlier, or its node was not lost after
   * all.
   */
  #addUnrecorded(node: string, agent: string, since: number): void {
    const last = this.#last.get(agent);
    if (last?.node === node && last.end === "lost" && since <= (last.until ?? 0)) {
      Object.assign(last, { until: null, end: "runs", how: "" });
    } else this.#begin(node, agent, since === 0 ? this.#start : since, since !== 0);
  }

  #begin(node: string, agent: string, from: number, known = true): Instance {
    const before = this.#last.get(agent);
    const key = `${node} ${agent}`;
    let cameFrom: Instance["cameFrom"] = null;
    if (before !== undefined && before.node !== node) {
      if (before.until === null) {
        this.#ended(before.node, agent, from, { end: "moved", how: "moved to another node" });
      }
      const why = this.#reasons.get(key) ?? "";
      cameFrom = { node: before.node, at: before.until ?? from, why };
    }
    const instance: Instance = {
      id: `${key} ${from}`,
      agent,
      node,
      from,
      known,
      until: null,
      restarts: [],
      end: "runs",
      how: "",
      cameFrom,
    };
    this.#instances.push(instance);
    this.#placed.delete(key);
    this.#open.set(key, instance);
    this.#known.add(key);
    this.#last.set(agent, instance);
    return instance;
  }

  /**
   * Returns the running instance, or creates one whose start was not recorded. A program that exits
   * before it runs has no start event, so its instance begins at its placement. Returns undefined
   * if the instance has ended: the program of a removed, moved or lost agent exits later.
   */
  #currentInstance(node: string, agent: string): Instance | undefined {
    const key = `${node} ${agent}`;
    const [instance, placed] = [this.#open.get(key), this.#placed.get(key)];
    if (instance !== undefined || (placed === undefined && this.#known.has(key))) return instance;
    return this.#begin(node, agent, placed ?? this.#start, placed !== undefined);
  }

  #ended(node: string, agent: string, at: number, how: { end: End; how: string }): void {
    const instance = this.#currentInstance(node, agent);
    if (instance === undefined) return;
    this.#open.delete(`${node} ${agent}`);
    this.#placed.delete(`${node} ${agent}`);
    Object.assign(instance, how, { until: Math.max(at, instance.from) });
  }

  #of(which: (instance: Instance) => boolean): Instance[] {
    return [...this.#open.values()].filter(which);
  }

  #nodeGone(node: string, at: number, how: string): void {
    for (const instance of this.#of((instance) => instance.node === node && instance.from < at)) {
      this.#ended(node, instance.agent, at, { end: "lost", how });
    }
  }

  #schedule(node: string, at: number, to: "open" | "cordon" | "drain"): void {
    const current = this.#closed.get(node);
    const drain = to === "drain";
    if (to !== "open" && current?.drain === drain) return;
    if (to === "cordon" && current !== undefined) return;
    if (current !== undefined) current.until = at;
    this.#closed.delete(node);
    if (to === "open") {
      if (current === undefined) {
        this.#cordons.push({ node, from: this.#start, until: at, drain: false });
      }
      return;
    }
    const closure = { node, from: at, until: null, drain };
    this.#cordons.push(closure);
    this.#closed.set(node, closure);
  }
}

export type Lane = {
  node: string;
  /** Instances with their rows in the lane. */
  bars: { instance: Instance; row: number }[];
  rows: number;
  /** Instances that did not fit. */
  hidden: number;
};

/**
 * Packs the instances of one node into at most `most` rows without overlap. If not all fit,
 * instances with events take precedence.
 */
export function packLane(
  node: string,
  instances: readonly Instance[],
  now: number,
  most: number,
): Lane {
  const all = assignRows(instances, now, most);
  if (all.length === instances.length) return laneOf(node, all, 0);
  const eventful = instances.filter(
    ({ cameFrom, end, restarts }) => cameFrom !== null || end !== "runs" || restarts.length > 0,
  );
  const taken = new Set(eventful);
  const spare = most - laneOf(node, assignRows(eventful, now, most), 0).rows;
  const plain = instances.filter((instance) => !taken.has(instance)).slice(0, spare);
  const bars = assignRows([...eventful, ...plain], now, most);
  return laneOf(node, bars, instances.length - bars.length);
}

function laneOf(node: string, bars: Lane["bars"], hidden: number): Lane {
  return { node, bars, rows: 1 + Math.max(0, ...bars.map(({ row }) => row)), hidden };
}

function assignRows(instances: readonly Instance[], now: number, most: number): Lane["bars"] {
  const ends: number[] = [];
  const inOrder = instances.toSorted((a, b) => a.from - b.from || (a.id < b.id ? -1 : 1));
  return inOrder.flatMap((instance) => {
    const free = ends.findIndex((end) => end <= instance.from);
    const row = free < 0 ? ends.length : free;
    if (row >= most) return [];
    ends[row] = instance.until ?? now + 1;
    return [{ instance, row }];
  });
}
