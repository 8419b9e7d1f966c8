// Rebuilds the instances of agents from events: node, start, end, and the reason for each move.

import type {
  AgentView,
  EventRecord,
  EventKind,
  NodeView,
  PlacementReason,
} from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { splitByAgent } from "$lib/format/event";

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
  node_down: "its computer went offline",
  restart: "restart",
  requested: "requested",
  relation: "a related agent stopped",
  update: "another version",
  attached: "kept running while Covey restarted",
} as const satisfies Record<Exclude<PlacementReason, "spare">, string>;

/** Outcome of an instance; `runs` until it ends. */
export type End = "runs" | "ended" | "failed" | "lost" | "moved";

export type Instance = {
  id: string;
  agent: string;
  node: string;
  from: number;
  /**
   * True if `from` is the actual start. Otherwise the instance started at an unknown earlier time.
   */
  isStartKnown: boolean;
  /** End time; null while the instance runs. */
  until: number | null;
  /** Times of restarts on the same node. */
  restarts: number[];
  end: End;
  /** Description of the end. */
  endDescription: string;
  /** Previous node and the reason for the move, if the agent came from another node. */
  cameFrom: { node: string; at: number; why: string } | null;
};

/** Period in which a node accepts no agents. */
export type CordonPeriod = { node: string; from: number; until: number | null; drain: boolean };

export type History = { instances: Instance[]; cordons: CordonPeriod[] };

type CurrentState = {
  agents: readonly Pick<AgentView, "id" | "node" | "since" | "phase">[];
  nodes: readonly Pick<NodeView, "id" | "scheduling">[];
};

/**
 * Rebuilds instances from `events`, oldest first. `currentState` supplies agents that started before the
 * first event. An instance without a start event begins at `start`.
 */
export function instancesOf(
  events: readonly EventRecord[],
  currentState: CurrentState,
  start: number,
): History {
  const builder = new HistoryBuilder(start);
  for (const event of events.flatMap(splitByAgent)) builder.addEvent(event);
  return builder.finish(currentState);
}

/** Replays events in order, and collects instances and cordon periods. */
class HistoryBuilder {
  readonly #start: number;
  readonly #instances: Instance[] = [];
  readonly #cordons: CordonPeriod[] = [];
  /** Running instances, by `NODE AGENT`. */
  readonly #running = new Map<string, Instance>();
  /** Keys `NODE AGENT` of all instances seen so far. */
  readonly #seenKeys = new Set<string>();
  /** Newest instance of each agent. */
  readonly #latest = new Map<string, Instance>();
  /** Reason for the latest placement or hand-off, by `NODE AGENT` of the target. */
  readonly #moveReasons = new Map<string, string>();
  /** Placement times of agents that have not started yet, by `NODE AGENT`. */
  readonly #placedAt = new Map<string, number>();
  /** Cordon periods that have not ended, by node. */
  readonly #activeCordons = new Map<string, CordonPeriod>();

  constructor(start: number) {
    this.#start = start;
  }

  addEvent({ origin, stamp, payload }: EventRecord): void {
    // Repeats of an event are merged into one record, which is stamped later. `since` is then the
    // time of the first occurrence, and `times` their number.
    const firstAt = payload.since ?? stamp.wall;
    const at = payload.times === 1 ? firstAt : stamp.wall;
    switch (payload.kind) {
      case "agent_placed":
        // A spare becomes an instance only in a takeover, which places it again.
        if (payload.reason === "spare") return;
        this.#moveReasons.set(`${origin} ${payload.name}`, PLACEMENT_REASONS[payload.reason]);
        this.#placedAt.set(`${origin} ${payload.name}`, firstAt);
        return;
      case "agent_started":
        this.#recordStart(origin, payload.name, firstAt);
        return;
      case "agent_exited":
        if (payload.next === "starting" || payload.next === "backing_off") {
          // The agent restarts, so its instance continues. Create it if its start was not recorded.
          this.#currentInstance(origin, payload.name);
          return;
        }
        this.#recordEnd(origin, payload.name, at, {
          end: payload.next === "failed" ? "failed" : "ended",
          endDescription: exitCause(payload.reason),
        });
        return;
      case "agent_handed_over":
        this.#moveReasons.set(`${payload.to} ${payload.name}`, "moved with its state");
        this.#recordEnd(origin, payload.name, at, { end: "moved", endDescription: "handed over" });
        return;
      case "claim_lost":
        if (this.#running.has(`${origin} ${payload.name}`)) {
          this.#recordEnd(origin, payload.name, at, {
            end: "ended",
            endDescription: "stopped as a duplicate",
          });
        }
        return;
      case "agent_removed":
        for (const instance of this.#runningWhere((instance) => instance.agent === payload.name)) {
          this.#recordEnd(instance.node, instance.agent, at, {
            end: "ended",
            endDescription: "removed",
          });
        }
        return;
      case "node_started":
        this.#recordNodeLoss(origin, at, "its computer restarted");
        return;
      case "member_down":
        this.#recordNodeLoss(payload.node, at, "its computer went offline");
        return;
      case "node_cordoned":
        this.#recordScheduling(payload.node, at, payload.cordoned ? "cordon" : "open");
        return;
      case "drain_requested":
        this.#recordScheduling(payload.node, at, "drain");
        return;
      default:
        return;
    }
  }

  /** Adds the running agents and the cordons that no event reported, and returns the history. */
  finish({ agents, nodes }: CurrentState): History {
    for (const { id, node, since, phase } of agents) {
      if (node === null || phase === null || phase === "failed" || phase === "finished") continue;
      if (!this.#running.has(`${node} ${id}`)) this.#addUnrecorded(node, id, since ?? 0);
    }
    for (const { id, scheduling } of nodes) {
      if (scheduling === undefined || this.#activeCordons.has(id)) continue;
      this.#recordScheduling(id, this.#start, scheduling.drain === null ? "cordon" : "drain");
    }
    return { instances: this.#instances, cordons: this.#cordons };
  }

  #recordStart(node: string, agent: string, at: number): void {
    const instance = this.#running.get(`${node} ${agent}`);
    if (instance === undefined) this.#begin(node, agent, at);
    else if (instance.from < at) instance.restarts.push(at);
  }

  /**
   * Adds a running agent without an open instance. Either the agent started before the first event,
   * or its node was wrongly declared down, in which case the lost instance is reopened.
   */
  #addUnrecorded(node: string, agent: string, since: number): void {
    const latest = this.#latest.get(agent);
    if (latest?.node === node && latest.end === "lost" && since <= (latest.until ?? 0)) {
      Object.assign(latest, { until: null, end: "runs", endDescription: "" });
    } else this.#begin(node, agent, since === 0 ? this.#start : since, since !== 0);
  }

  #begin(node: string, agent: string, from: number, isStartKnown = true): Instance {
    const previous = this.#latest.get(agent);
    const key = `${node} ${agent}`;
    let cameFrom: Instance["cameFrom"] = null;
    if (previous !== undefined && previous.node !== node) {
      if (previous.until === null) {
        this.#recordEnd(previous.node, agent, from, {
          end: "moved",
          endDescription: "moved to another computer",
        });
      }
      const why = this.#moveReasons.get(key) ?? "";
      cameFrom = { node: previous.node, at: previous.until ?? from, why };
    }
    const instance: Instance = {
      id: `${key} ${from}`,
      agent,
      node,
      from,
      isStartKnown,
      until: null,
      restarts: [],
      end: "runs",
      endDescription: "",
      cameFrom,
    };
    this.#instances.push(instance);
    this.#placedAt.delete(key);
    this.#running.set(key, instance);
    this.#seenKeys.add(key);
    this.#latest.set(agent, instance);
    return instance;
  }

  /**
   * Returns the running instance, or creates an instance whose start was not recorded. A program
   * that exits during startup has no start event, so its instance begins at its placement.
   *
   * Returns undefined if the instance has already ended. That happens because the exit of a
   * removed, moved or lost agent is reported after the event that ended the instance.
   */
  #currentInstance(node: string, agent: string): Instance | undefined {
    const key = `${node} ${agent}`;
    const [instance, placedAt] = [this.#running.get(key), this.#placedAt.get(key)];
    if (instance !== undefined || (placedAt === undefined && this.#seenKeys.has(key)))
      return instance;
    return this.#begin(node, agent, placedAt ?? this.#start, placedAt !== undefined);
  }

  #recordEnd(
    node: string,
    agent: string,
    at: number,
    outcome: { end: End; endDescription: string },
  ): void {
    const instance = this.#currentInstance(node, agent);
    if (instance === undefined) return;
    this.#running.delete(`${node} ${agent}`);
    this.#placedAt.delete(`${node} ${agent}`);
    Object.assign(instance, outcome, { until: Math.max(at, instance.from) });
  }

  #runningWhere(predicate: (instance: Instance) => boolean): Instance[] {
    return [...this.#running.values()].filter(predicate);
  }

  #recordNodeLoss(node: string, at: number, endDescription: string): void {
    for (const instance of this.#runningWhere(
      (instance) => instance.node === node && instance.from < at,
    )) {
      this.#recordEnd(node, instance.agent, at, { end: "lost", endDescription });
    }
  }

  #recordScheduling(node: string, at: number, newState: "open" | "cordon" | "drain"): void {
    const activePeriod = this.#activeCordons.get(node);
    const drain = newState === "drain";
    if (newState !== "open" && activePeriod?.drain === drain) return;
    if (newState === "cordon" && activePeriod !== undefined) return;
    if (activePeriod !== undefined) activePeriod.until = at;
    this.#activeCordons.delete(node);
    if (newState === "open") {
      // An uncordon without a known cordon means that the cordon predates the first event.
      if (activePeriod === undefined) {
        this.#cordons.push({ node, from: this.#start, until: at, drain: false });
      }
      return;
    }
    const period = { node, from: at, until: null, drain };
    this.#cordons.push(period);
    this.#activeCordons.set(node, period);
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
 * Packs the instances of one node into at most `maxRows` rows without overlap. If not all fit,
 * instances that moved, ended or restarted take precedence. Agents share a row only if rows are scarce.
 */
export function packLane(
  node: string,
  instances: readonly Instance[],
  now: number,
  maxRows: number,
): Lane {
  const separateBars = assignRows(instances, now, maxRows, false);
  if (separateBars.length === instances.length) return laneOf(node, separateBars, 0);
  const allBars = assignRows(instances, now, maxRows);
  if (allBars.length === instances.length) return laneOf(node, allBars, 0);
  const eventfulInstances = instances.filter(
    ({ cameFrom, end, restarts }) => cameFrom !== null || end !== "runs" || restarts.length > 0,
  );
  const eventfulSet = new Set(eventfulInstances);
  const spareRows = maxRows - laneOf(node, assignRows(eventfulInstances, now, maxRows), 0).rows;
  const uneventfulInstances = instances
    .filter((instance) => !eventfulSet.has(instance))
    .slice(0, spareRows);
  const bars = assignRows([...eventfulInstances, ...uneventfulInstances], now, maxRows);
  return laneOf(node, bars, instances.length - bars.length);
}

function laneOf(node: string, bars: Lane["bars"], hidden: number): Lane {
  return { node, bars, rows: 1 + Math.max(0, ...bars.map(({ row }) => row)), hidden };
}

function assignRows(
  instances: readonly Instance[],
  now: number,
  maxRows: number,
  mixesAgents = true,
): Lane["bars"] {
  const rowAgents: string[] = [];
  const rowEnds: number[] = [];
  const sortedInstances = instances.toSorted((a, b) => a.from - b.from || (a.id < b.id ? -1 : 1));
  return sortedInstances.flatMap((instance) => {
    const freeRow = rowEnds.findIndex(
      (end, row) => end <= instance.from && (mixesAgents || rowAgents[row] === instance.agent),
    );
    const row = freeRow < 0 ? rowEnds.length : freeRow;
    if (row >= maxRows) return [];
    rowAgents[row] = instance.agent;
    rowEnds[row] = instance.until ?? now + 1;
    return [{ instance, row }];
  });
}
