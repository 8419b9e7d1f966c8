import { expect, test } from "vitest";

import type { ScheduledRun } from "$lib/ipc/bindings";

import { runMark, describeRun } from "./schedule";

test("run shows its time, its skipped count and its failure", () => {
  const planned = new Date(2026, 5, 29, 2, 0).getTime();
  const reason = "exit code 1";
  const run: ScheduledRun = { planned, count: 1, state: "failed", task: 7, reason };

  expect(describeRun(run, planned)).toBe("02:00:00, failed: exit code 1");
  expect(runMark({ ...run, state: "missed", count: 3 }).label).toBe("Missed (3)");
});
