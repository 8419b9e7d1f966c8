// Periods in which a node was unreachable, and whether it kept running.

import type { EventRecord } from "$lib/ipc/bindings";

export type Absence = {
  node: string;
  from: number;
  until: number | null;
  /** True for a partition, in which the node kept running. */
  isPartition: boolean;
};

/**
 * Rebuilds absences from `events`, which are ordered oldest first. A node that records an event
 * during its absence kept running, so that absence is a partition.
 */
export function absencesOf(events: readonly EventRecord[]): Absence[] {
  const absences: Absence[] = [];
  const openAbsences = new Map<string, Absence>();
  const endAbsence = (node: string, until: number): void => {
    const absence = openAbsences.get(node);
    if (absence !== undefined) absence.until = until;
    openAbsences.delete(node);
  };
  for (const { origin, stamp, fact } of events) {
    const at = fact.since ?? stamp.wall;
    if (fact.kind === "node_started") endAbsence(origin, at);
    const originAbsence = openAbsences.get(origin);
    if (originAbsence !== undefined) originAbsence.isPartition = true;
    if (fact.kind === "member_up") endAbsence(fact.node, at);
    if (fact.kind !== "member_down" || openAbsences.has(fact.node)) continue;
    const absence = { node: fact.node, from: at, until: null, isPartition: false };
    absences.push(absence);
    openAbsences.set(fact.node, absence);
  }
  return absences;
}
