// Status and formatting of rebalance plans.

import type { MoveState, PlanView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { span } from "./time";

export const MOVE_STATES = {
  waiting: { label: "Waiting", tone: "idle" },
  moving: { label: "Moving", tone: "moving" },
  done: { label: "Moved", tone: "ok" },
  failed: { label: "Failed", tone: "bad" },
  superseded: { label: "Skipped", tone: "warn" },
} as const satisfies Record<MoveState, { label: string; tone: Tone }>;

/**
 * Status of a plan. The node has no phase for a finished plan, so a plan counts as finished once no
 * move is waiting or in progress.
 */
export type PlanStatus = "running" | "paused" | "finished" | "ended";

export const PLAN_STATUSES = {
  running: { label: "Running", tone: "moving" },
  paused: { label: "Paused", tone: "warn" },
  finished: { label: "Finished", tone: "ok" },
  ended: { label: "Ended early", tone: "idle" },
} as const satisfies Record<PlanStatus, { label: string; tone: Tone }>;

export type Tally = Record<MoveState, number> & { all: number };

export function tally({ moves }: Pick<PlanView, "moves">): Tally {
  const counts = { waiting: 0, moving: 0, done: 0, failed: 0, superseded: 0, all: moves.length };
  for (const { state } of moves) counts[state] += 1;
  return counts;
}

export function planStatus(plan: Pick<PlanView, "phase" | "moves">): PlanStatus {
  if (plan.phase === "aborted") return "ended";
  const { waiting, moving } = tally(plan);
  return waiting + moving === 0 ? "finished" : plan.phase;
}

/** Returns `true` if the plan can still be paused, resumed or ended. */
export function isOpen(plan: Pick<PlanView, "phase" | "moves"> | null | undefined): boolean {
  if (plan === null || plan === undefined) return false;
  const status = planStatus(plan);
  return status === "running" || status === "paused";
}

/**
 * Returns `true` if the plan can still change. Moves in progress complete even after a pause or an
 * end.
 */
export function isInProgress(plan: Pick<PlanView, "phase" | "moves"> | null | undefined): boolean {
  if (plan === null || plan === undefined) return false;
  return planStatus(plan) === "running" || tally(plan).moving > 0;
}

/**
 * Returns the due times of the next and the last move, while the plan runs and moves are pending.
 */
export function dueTimes(
  { phase, started, interval_ms, moves }: PlanView,
  now: number,
): { next: number; last: number } | null {
  const last = started + (moves.length - 1) * interval_ms;
  if (phase !== "running" || last <= now || interval_ms === 0) return null;
  const startedMoves = Math.max(0, Math.floor((now - started) / interval_ms) + 1);
  return { next: started + startedMoves * interval_ms, last };
}

/** Choices for the interval between moves. */
export const RATES = [
  { interval_ms: 500, label: "2 per second" },
  { interval_ms: 2_000, label: "30 per minute" },
  { interval_ms: 10_000, label: "6 per minute" },
  { interval_ms: 60_000, label: "1 per minute" },
] as const;

export function rateLabel(interval_ms: number): string {
  const preset = RATES.find((rate) => rate.interval_ms === interval_ms);
  if (preset !== undefined) return preset.label;
  return interval_ms < 1_000 ? `1 every ${interval_ms} ms` : `1 every ${span(interval_ms)}`;
}

/** Minimum duration of planned moves: `at least 1 min 50 s`. */
export function describeDuration(moves: number, interval_ms: number): string {
  const totalMs = (moves - 1) * interval_ms;
  return totalMs < 1_000 ? "a few seconds" : `at least ${span(totalMs)}`;
}
