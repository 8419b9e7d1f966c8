// Formatting of schedules and their runs.

import type { RunState, ScheduledRun } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count } from "./number";
import { formatTime } from "./time";

const RUNS = {
  waiting: { tone: "idle", label: "Waiting" },
  running: { tone: "active", label: "Running" },
  done: { tone: "ok", label: "Done" },
  failed: { tone: "bad", label: "Failed" },
  missed: { tone: "warn", label: "Missed" },
  skipped: { tone: "idle", label: "Skipped" },
} as const satisfies Record<RunState, { tone: Tone; label: string }>;

/** Returns the tone and label of a run, with the number of planned times that it covers. */
export function runMark({ state, count: times }: ScheduledRun): { tone: Tone; label: string } {
  const { tone, label } = RUNS[state];
  return { tone, label: times === 1 ? label : `${label} (${count(times)})` };
}

/** Planned time and reason of a run. */
export function describeRun(run: ScheduledRun, now: number): string {
  const reason = run.reason === null ? "" : `: ${run.reason}`;
  return `${formatTime(run.planned, now)}, ${runMark(run).label.toLowerCase()}${reason}`;
}
