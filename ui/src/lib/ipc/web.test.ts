import { expect, test } from "vitest";

import { timeoutOf } from "./web";

test("commands that wait get the longest timeout that the node permits", () => {
  const hour = 3_600_000;

  expect(timeoutOf("task.wait")).toBeGreaterThan(hour);
  expect(timeoutOf("agent.call")).toBeGreaterThan(hour);
  expect(timeoutOf("task.list")).toBe(15_000);
});

test("commands that reach the storage of a backup get a long timeout", () => {
  for (const command of ["backup.setup", "backup.open", "backup.plan", "backup.confirm"] as const)
    expect(timeoutOf(command)).toBeGreaterThan(60_000);
});

test("join by invite and replay of an archive get a long timeout", () => {
  expect(timeoutOf("cluster.join")).toBeGreaterThan(60_000);
  expect(timeoutOf("archive.replay")).toBeGreaterThan(60_000);
});
