// Recently removed agents, which are listed for a minute in case a user looks for them.

import type { EventRecord } from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { splitByAgent } from "$lib/format/event";

/** Time for which a removed agent is listed. */
const LISTED_FOR_MS = 60_000;
/** Number of latest events to scan, which is more than a usual minute has. */
const SCANNED_EVENTS = 500;

/** `failure` is the last failure of the program, or empty. */
export type RemovedAgent = { name: string; failure: string };

/** Returns the recently removed agents, the latest first. */
export function removedOf(
  events: readonly EventRecord[],
  exists: (name: string) => boolean,
  now: number,
): RemovedAgent[] {
  const failures = new Map<string, string>();
  const removed = new Set<string>();
  const recent = events
    .slice(-SCANNED_EVENTS)
    .filter(({ stamp }) => stamp.wall > now - LISTED_FOR_MS);
  for (const { payload } of recent.flatMap(splitByAgent)) {
    if (payload.kind === "agent_removed") removed.add(payload.name);
    if (payload.kind === "agent_exited" && payload.reason.kind !== "stopped") {
      failures.set(payload.name, exitCause(payload.reason));
    }
  }
  return [...removed]
    .filter((name) => !exists(name))
    .map((name) => ({ name, failure: failures.get(name) ?? "" }))
    .toReversed();
}
