// Tasks and how they are spread, in words.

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
  no_suitable_agent: "No running agent has these capabilities.",
  all_overloaded: "All agents with these capabilities are busy.",
  no_bids: "No bids yet: agents are being tested, or their nodes accept no work.",
  too_expensive: "All agents with these capabilities cost more than the budget.",
} as const satisfies Record<Stuck, string>;

/** What is agreed on or was paid, of what is paid at most; empty for a task that pays nothing. */
export function formatPay({ pay, price }: Pick<TaskView, "pay" | "price">): string {
  if (pay === undefined) return "";
  return price === undefined ? `≤ ${pay}` : `${price} of ${pay}`;
}

/** Whether the tasks of a queue are jobs, which computers run themselves. */
export const isJobQueue = (queue: string): boolean => queue.split("+").includes("covey-run");

/** State of a job: one that ended with an error has failed, although its task is done. */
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
