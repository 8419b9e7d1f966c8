// Labels and tones for tasks and jobs.

import type { JobExit, JobView, Stuck, TaskPhase, TaskView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";

export const TASK_STATUSES = {
  queued: { tone: "idle", label: "Queued" },
  running: { tone: "active", label: "Running" },
  done: { tone: "ok", label: "Done" },
  failed: { tone: "bad", label: "Failed" },
  expired: { tone: "warn", label: "Expired" },
  cancelled: { tone: "idle", label: "Cancelled" },
} as const satisfies Record<TaskPhase, { tone: Tone; label: string }>;

export const STUCK_LABELS = {
  no_suitable_agent: "No running agent offers this kind of work.",
  all_overloaded: "All suitable agents are busy.",
  no_bids: "No bids yet: agents are being tested, or their computers accept no work.",
  too_expensive: "All suitable agents cost more than the budget.",
} as const satisfies Record<Stuck, string>;

/** Formats the price of a task with its maximum; empty for an unpaid task. */
export function formatPay({ pay, price }: Pick<TaskView, "pay" | "price">): string {
  if (pay === undefined) return "";
  return price === undefined ? `≤ ${pay}` : `${price} of ${pay}`;
}

/**
 * Returns the status of a job. A job that exits with an error has failed, although its task is
 * done.
 */
export function jobStatus({ state, result }: Pick<JobView, "state" | "result">) {
  const failed = result !== undefined && exitLabel(result.exit) !== "0";
  return TASK_STATUSES[failed ? "failed" : state];
}

/** Exit code of a job, or the signal or timeout that ended it. */
export function exitLabel(exit: JobExit | undefined): string {
  if (exit === undefined) return "–";
  if ("timeout" in exit) return "timeout";
  return "code" in exit ? String(exit.code) : `signal ${exit.signal}`;
}
