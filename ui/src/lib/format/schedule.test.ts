import { expect, test } from "vitest";

import type { ScheduledRun } from "$lib/ipc/bindings";

import { runMark, describeCron, describeRun } from "./schedule";

test("run shows its time, its skipped count and its failure", () => {
  const planned = new Date(2026, 5, 29, 2, 0).getTime();
  const reason = "exit code 1";
  const run: ScheduledRun = { planned, count: 1, state: "failed", task: 7, reason };

  expect(describeRun(run, planned)).toBe("02:00:00, failed: exit code 1");
  expect(runMark({ ...run, state: "missed", count: 3 }).label).toBe("Missed (3)");
});

test.each([
  ["0 2 * * *", "every day at 02:00"],
  ["5 18 * * 0", "every Sunday at 18:05"],
  ["*/15 * * * *", "every 15 minutes"],
  ["0 * * * *", "every hour"],
  ["30 7 * * mon-fri", "at 07:30, Monday through Friday"],
  ["nonsense", "nonsense"],
])("%s is described as %s", (cron, words) => {
  expect(describeCron(cron)).toBe(words);
});
