// Events of one correlation as a sequence: a lane for each source, and the cause of each event.

import type { EventRecord } from "$lib/ipc/bindings";
import { eventKey, eventSource } from "$lib/format/event";

export type Step = {
  event: EventRecord;
  lane: number;
  /** Index of the causing step, if that event is listed. */
  cause: number | undefined;
};

/** Lanes and steps of `events`, which are given oldest first. */
export function sequenceOf(
  events: readonly EventRecord[],
  nodeName: (id: string) => string,
): { lanes: readonly string[]; steps: readonly Step[] } {
  const source = (event: EventRecord): string =>
    (event.payload.kind === "reported" ? event.payload.source : undefined) ??
    eventSource(event, nodeName);
  const lanes = [...new Set(events.map(source))];
  const indexByKey = new Map(events.map((event, index) => [eventKey(event), index]));
  const steps = events.map((event) => {
    const parent = event.payload.kind === "reported" ? event.payload.parent : undefined;
    // A parent is written as `ORIGIN/SEQ`, and an event key as `ORIGIN-SEQ`.
    const cause = parent === undefined ? undefined : indexByKey.get(parent.replace("/", "-"));
    return { event, lane: lanes.indexOf(source(event)), cause };
  });
  return { lanes, steps };
}
