// Periods in which a node was unreachable, and whether it kept running.

import type { EventRecord } from "$lib/ipc/bindings";

export type Absence = {
  node: string;
  from: number;
  until: number | null;
  /** True for a partition, in which the node kept running. */
  cut: boolean;
};

/**
 * Rebuilds absences from `events`, oldest first. After a partition, each side reports the other as
 * down.
 */
export function absencesOf(events: readonly EventRecord[]): Absence[] {
  const all: Absence[] = [];
  const open = new Map<string, Absence>();
  const end = (node: string, until: number): void => {
    const absence = open.get(node);
    if (absence !== undefined) absence.until = until;
    open.delete(node);
  };
  for (const { origin, stamp, fact } of events) {
    const at = fact.since ?? stamp.wall;
    if (fact.kind === "node_started") end(origin, at);
    const own = open.get(origin);
    if (own !== undefined) own.cut = true;
    if (fact.kind === "member_up") end(fact.node, at);
    if (fact.kind !== "member_down" || open.has(fact.node)) continue;
    const absence = { node: fact.node, from: at, until: null, cut: false };
    all.push(absence);
    open.set(fact.node, absence);
  }
  return all;
}
