// Facets and histogram of a list of events.

import type { EventRecord, EventView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { eventType, mentions, typeLabel } from "./event";

export const EVENT_SEVERITIES = { error: "Error", warning: "Warning", info: "Info" } as const;

/** Returns the severity of an event or a group of events. */
export function severityOf(tone: Tone): keyof typeof EVENT_SEVERITIES {
  if (tone === "bad") return "error";
  return tone === "warn" ? "warning" : "info";
}

export type Facet = { key: string; label: string; count: number };

/** Counts the events of each kind and type, the most frequent first. */
export function kindFacets(events: readonly EventRecord[]): Facet[] {
  return countFacets(events.map(eventType));
}

/** Counts the events that mention each node. */
export function nodeCounts(events: readonly EventView[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const event of events)
    for (const node of mentions(event).nodes) counts.set(node, (counts.get(node) ?? 0) + 1);
  return counts;
}

function countFacets(keys: readonly string[]): Facet[] {
  const counts = new Map<string, number>();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  return [...counts]
    .map(([key, count]) => ({ key, label: typeLabel(key), count }))
    .toSorted((a, b) => b.count - a.count || (a.key < b.key ? -1 : 1));
}

export type Bar = { from: number; until: number; count: number };

/** Counts the events in each of `bars` equal intervals of a time axis. */
export function histogram(
  events: readonly EventRecord[],
  bars: number,
  [from, until]: readonly [number, number],
): Bar[] {
  const span = Math.max(1, until - from) / bars;
  const counts = new Array<number>(bars).fill(0);
  for (const { stamp } of events) {
    if (stamp.wall < from) continue;
    // The clock of the event's computer may be ahead.
    const bar = Math.min(bars - 1, Math.floor((stamp.wall - from) / span));
    counts[bar] = (counts[bar] ?? 0) + 1;
  }
  return counts.map((count, i) => ({ from: from + i * span, until: from + (i + 1) * span, count }));
}
