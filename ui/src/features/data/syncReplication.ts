// Synchronous replication: its wording, and its place in a specification.

import type { Tone } from "$design/tone";
import type { SyncReplicationState } from "$lib/ipc/bindings";
import type { SpecDraft } from "$lib/ipc/protocol";

export const SYNC_HINT =
  "Copies each write over HTTP to a second computer before confirming it, so a failover can't lose it. Writes take longer.";

export const SYNC_STATES = {
  inactive: { tone: "idle", label: "Not active" },
  in_sync: { tone: "ok", label: "In sync" },
  catching_up: { tone: "moving", label: "Catching up" },
  waiting: { tone: "warn", label: "Writes wait" },
  alone: { tone: "warn", label: "Not replicated" },
} as const satisfies Record<SyncReplicationState, { tone: Tone; label: string }>;

/** Returns `spec` with synchronous replication on or off, if it has a data folder. */
export const withSynchronous = (spec: SpecDraft, synchronous: boolean): SpecDraft =>
  spec.data ? { ...spec, data: { ...spec.data, synchronous } } : spec;
