// Replication lag of each member: entries of the Raft log, and events of this node.

import { tryCommand, readEventStatistics } from "./commands";
import { Expiry } from "./expiry";
import { repeat } from "./repeat";

/** Numbers of log entries and events that a member lacks; null if this node does not know. */
export type Lag = { entries: number | null; events: number | null };

/** Polling interval. A member that lags catches up within seconds. */
const POLL_MS = 2_000;

let entries = $state.raw<ReadonlyMap<string, number | null>>(new Map());
let events = $state.raw<ReadonlyMap<string, number>>(new Map());
const expiry = new Expiry(() => {
  entries = new Map();
  events = new Map();
});

export function lagOf(node: string): Lag {
  return { entries: entries.get(node) ?? null, events: events.get(node) ?? null };
}

/** Starts polling. Returns a function that stops it. */
export function followLags(): () => void {
  const read = () => Promise.all([tryCommand("coordination.get", {}), readEventStatistics()]);
  const stop = repeat(POLL_MS, read, ([coordination, statistics]) => {
    const members = coordination.ok ? (coordination.value.group?.members ?? []) : [];
    const lags = statistics.ok ? statistics.value.lags : [];
    entries = new Map(members.map(({ node, lag }) => [node, lag]));
    events = new Map(lags.map(({ node, events }) => [node, events]));
  });
  return expiry.hold(stop);
}
