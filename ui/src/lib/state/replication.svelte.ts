// Replication lag of each member: entries of the Raft log, and events of this node.

import { ask, readEventStatistics } from "./commands";
import { repeat } from "./repeat";

/** Missing entries and events; null: not known to this node. */
export type Lag = { entries: number | null; events: number | null };

/** Polling interval. A member that lags catches up within seconds. */
const POLL_MS = 2_000;

let entries = $state.raw<ReadonlyMap<string, number | null>>(new Map());
let events = $state.raw<ReadonlyMap<string, number>>(new Map());

export function lagOf(node: string): Lag {
  return { entries: entries.get(node) ?? null, events: events.get(node) ?? null };
}

/** Starts polling. Returns a function that stops it. */
export function followLags(): () => void {
  const read = () => Promise.all([ask("coordination.get", {}), readEventStatistics()]);
  return repeat(POLL_MS, read, ([group, stored]) => {
    const members = group.ok ? (group.value.group?.members ?? []) : [];
    const lags = stored.ok ? stored.value.lags : [];
    entries = new Map(members.map(({ node, lag }) => [node, lag]));
    events = new Map(lags.map(({ node, events }) => [node, events]));
  });
}
