import { expect, test } from "vitest";

import type { MoveState, PlanPhase, PlanView } from "$lib/ipc/bindings";

import { dues, describeDuration, isGoing, isOpen, planStatus, rateLabel, tally } from "./plan";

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

test("plan is finished once no move of it is open, whatever came of them", () => {
  expect(planStatus(plan("running", "done", "moving"))).toBe("running");
  expect(planStatus(plan("paused", "done", "waiting"))).toBe("paused");
  expect(planStatus(plan("running", "done", "failed", "superseded"))).toBe("finished");
  expect(planStatus(plan("paused", "done"))).toBe("finished");
  expect(planStatus(plan("aborted", "done", "waiting"))).toBe("ended");
});

test("only a plan with moves to come can be steered", () => {
  expect(isOpen(plan("running", "waiting"))).toBe(true);
  expect(isOpen(plan("paused", "waiting"))).toBe(true);
  expect(isOpen(plan("running", "done"))).toBe(false);
  expect(isOpen(plan("aborted", "waiting"))).toBe(false);
  expect(isOpen(null)).toBe(false);
});

test("what is on its way goes on after a pause and after an end", () => {
  expect(isGoing(plan("paused", "moving", "waiting"))).toBe(true);
  expect(isGoing(plan("aborted", "moving"))).toBe(true);
  expect(isGoing(plan("paused", "waiting"))).toBe(false);
  expect(isGoing(plan("running", "waiting"))).toBe(true);
});

test("every move is counted once", () => {
  const sums = tally(plan("running", "done", "done", "failed", "waiting"));

  expect(sums).toEqual({ all: 4, done: 2, failed: 1, waiting: 1, moving: 0, superseded: 0 });
});

test("next and last move are told while there are some", () => {
  const three = plan("running", "done", "waiting", "waiting");

  expect(dues(three, 100_001)).toEqual({ next: 110_000, last: 120_000 });
  expect(dues(three, 99_000)).toEqual({ next: 100_000, last: 120_000 });
  expect(dues(three, 120_000)).toBeNull();
  expect(dues({ ...three, phase: "paused" }, 100_001)).toBeNull();
});

test("rate has words, also one that was chosen elsewhere", () => {
  expect(rateLabel(500)).toBe("2 per second");
  expect(rateLabel(5_000)).toBe("1 every 5 s");
  expect(rateLabel(250)).toBe("1 every 250 ms");
  expect(describeDuration(12, 10_000)).toBe("at least 1 min 50 s");
  expect(describeDuration(1, 60_000)).toBe("a few seconds");
});
