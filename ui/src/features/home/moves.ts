// Recent moves of agents, from the node's events and from changes of their hosts.

import type { AgentView, EventView } from "$lib/ipc/bindings";
import { LANGUAGE } from "$lib/format/number";
import { span } from "$lib/format/time";

/** Time for which a move stays in the picture: long enough to walk back from a pulled plug. */
export const MOVE_DISPLAY_MS = 120_000;
/** Maximum time by which the event of a move precedes the change of the host in the panel. */
const EVENT_LEAD_MS = 5_000;

const secondsFormat = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 1 });

export type Move = {
  name: string;
  from: string;
  to: string;
  at: number;
  /** Time without service; null if the node has not measured it. */
  downtimeMs: number | null;
};

/** One value for all frames without a move, so that they do not update the chips. */
const NO_MOVES: ReadonlyMap<string, Move> = new Map();

/** Returns the events of recent moves. `events` and the result are ordered newest first. */
export function recentMoveEvents(events: readonly EventView[], now: number): EventView[] {
  const end = events.findIndex(({ stamp }) => now - stamp.wall > MOVE_DISPLAY_MS);
  return events
    .slice(0, end < 0 ? undefined : end)
    .filter(({ payload }) => payload.kind === "agent_moved");
}

/** Returns the figure of the chip that a move leaves behind: `moved in 0.4 s`. */
export function describeMove({ downtimeMs }: Move): string {
  if (downtimeMs === null) return "moved";
  if (downtimeMs < 100) return "moved at once";
  if (downtimeMs >= 60_000) return `moved in ${span(downtimeMs)}`;
  // Rounds down, as the node's sentence about the same move does.
  return `moved in ${secondsFormat.format(Math.floor(downtimeMs / 100) / 10)} s`;
}

/** Detects a move as soon as an agent has a new host. The event follows once the agent runs. */
export class MoveTracker {
  readonly #hosts = new Map<string, string>();
  readonly #moves = new Map<string, Move>();

  /** Returns the latest recent move of each agent that is still at its destination, by name. */
  update(
    agents: readonly Pick<AgentView, "id" | "node" | "health">[],
    events: readonly EventView[],
    now: number,
  ): ReadonlyMap<string, Move> {
    for (const { id: name, node: to, health } of agents) {
      if (health === "stopped") this.#hosts.delete(name);
      const from = this.#hosts.get(name);
      if (to === null || to === from || health === "stopped") continue;
      this.#hosts.set(name, to);
      if (from !== undefined) this.#moves.set(name, { name, from, to, at: now, downtimeMs: null });
    }
    if (this.#hosts.size > agents.length) this.#forgetAllBut(agents);
    for (const { payload, stamp } of events.toReversed()) {
      if (payload.kind !== "agent_moved") continue;
      const { name, from, to, downtime_ms: downtimeMs } = payload;
      const isLatest = stamp.wall >= (this.#moves.get(name)?.at ?? 0) - EVENT_LEAD_MS;
      if (isLatest && this.#hosts.get(name) === to) {
        this.#moves.set(name, { name, from, to, at: stamp.wall, downtimeMs });
      }
    }
    for (const [name, { to, at }] of this.#moves) {
      if (now - at > MOVE_DISPLAY_MS || this.#hosts.get(name) !== to) this.#moves.delete(name);
    }
    return this.#moves.size === 0 ? NO_MOVES : new Map(this.#moves);
  }

  #forgetAllBut(agents: readonly Pick<AgentView, "id">[]): void {
    const names = new Set(agents.map(({ id }) => id));
    for (const name of this.#hosts.keys()) if (!names.has(name)) this.#hosts.delete(name);
  }
}
