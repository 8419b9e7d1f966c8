// Recently removed agents, for a user who still looks for them.

import type { EventRecord } from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { eachAgent } from "$lib/format/event";

/** Time for which a removed agent is listed. */
const GRACE_MS = 60_000;
/** Events to scan: more than a usual minute has. */
const RECENT = 500;

/** `how` is the last failure of the program, or empty. */
export type RemovedAgent = { name: string; how: string };

/** Returns the recently removed agents, the latest first. */
export function removedOf(
  events: readonly EventRecord[],
  isThere: (name: string) => boolean,
  now: number,
): RemovedAgent[] {
  const failures = new Map<string, string>();
  const removed = new Set<string>();
  const recent = events.slice(-RECENT).filter(({ stamp }) => stamp.wall > now - GRACE_MS);
  for (const { fact } of recent.flatMap(eachAgent)) {
    if (fact.kind === "agent_removed") removed.add(fact.name);
    if (fact.kind === "agent_exited" && fact.reason.kind !== "stopped") {
      failures.set(fact.name, exitCause(fact.reason));
    }
  }
  return [...removed]
    .filter((name) => !isThere(name))
    .map((name) => ({ name, how: failures.get(name) ?? "" }))
    .toReversed();
}
