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
  for (const { origin, stamp, payload } of events) {
    const at = payload.since ?? stamp.wall;
    if (payload.kind === "node_started") endAbsence(origin, at);
    const originAbsence = openAbsences.get(origin);
    if (originAbsence !== undefined) originAbsence.isPartition = true;
    if (payload.kind === "member_up") endAbsence(payload.node, at);
    if (payload.kind !== "member_down" || openAbsences.has(payload.node)) continue;
    const absence = { node: payload.node, from: at, until: null, isPartition: false };
    absences.push(absence);
    openAbsences.set(payload.node, absence);
  }
  return absences;
}
