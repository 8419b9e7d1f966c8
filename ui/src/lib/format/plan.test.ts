import { expect, test } from "vitest";

import type { MoveState, PlanPhase, PlanView } from "$lib/ipc/bindings";

import {
  dueTimes,
  describeDuration,
  isInProgress,
  isOpen,
  planStatus,
  rateLabel,
  tally,
} from "./plan";

function plan(phase: PlanPhase, ...states: MoveState[]): PlanView {
  const moves = states.map((state, i) => ({
    state,
    error: null,
    name: `a-${i}`,
    from: "n1",
    to: "n2",
    reason: "",
  }));
  return { phase, interval_ms: 10_000, started: 100_000, moves };
}

test("plan is finished once no move is open, whatever their results", () => {
  expect(planStatus(plan("running", "done", "moving"))).toBe("running");
  expect(planStatus(plan("paused", "done", "waiting"))).toBe("paused");
  expect(planStatus(plan("running", "done", "failed", "superseded"))).toBe("finished");
  expect(planStatus(plan("paused", "done"))).toBe("finished");
  expect(planStatus(plan("aborted", "done", "waiting"))).toBe("ended");
});

test("only a plan with pending moves can be paused or ended", () => {
  expect(isOpen(plan("running", "waiting"))).toBe(true);
  expect(isOpen(plan("paused", "waiting"))).toBe(true);
  expect(isOpen(plan("running", "done"))).toBe(false);
  expect(isOpen(plan("aborted", "waiting"))).toBe(false);
  expect(isOpen(null)).toBe(false);
});

test("moves in progress continue after a pause and after an end", () => {
  expect(isInProgress(plan("paused", "moving", "waiting"))).toBe(true);
  expect(isInProgress(plan("aborted", "moving"))).toBe(true);
  expect(isInProgress(plan("paused", "waiting"))).toBe(false);
  expect(isInProgress(plan("running", "waiting"))).toBe(true);
});

test("every move is counted once", () => {
  const counts = tally(plan("running", "done", "done", "failed", "waiting"));

  expect(counts).toEqual({ all: 4, done: 2, failed: 1, waiting: 1, moving: 0, superseded: 0 });
});

test("next and last move have due times while moves are pending", () => {
  const runningPlan = plan("running", "done", "waiting", "waiting");

  expect(dueTimes(runningPlan, 100_001)).toEqual({ next: 110_000, last: 120_000 });
  expect(dueTimes(runningPlan, 99_000)).toEqual({ next: 100_000, last: 120_000 });
  expect(dueTimes(runningPlan, 120_000)).toBeNull();
  expect(dueTimes({ ...runningPlan, phase: "paused" }, 100_001)).toBeNull();
});

test("every rate has a label, including custom rates", () => {
  expect(rateLabel(500)).toBe("2 per second");
  expect(rateLabel(5_000)).toBe("1 every 5 s");
  expect(rateLabel(250)).toBe("1 every 250 ms");
  expect(describeDuration(12, 10_000)).toBe("at least 1 min 50 s");
  expect(describeDuration(1, 60_000)).toBe("a few seconds");
});
