import { expect, test, vi } from "vitest";

import { COMMANDS } from "./bindings";
import { sendWithRetries, timeoutOf } from "./web";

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

test("no change is cut off by the short timeout", () => {
  for (const { name } of COMMANDS.filter(({ tier }) => tier !== "read"))
    expect(timeoutOf(name)).toBeGreaterThan(60_000);
});

test("a read is repeated after a network error, and a change is not", async () => {
  const failOnce = () =>
    vi.fn(() => Promise.resolve("reply")).mockRejectedValueOnce(new TypeError("Failed to fetch"));

  await expect(sendWithRetries("stack.plan", failOnce())).resolves.toBe("reply");
  await expect(sendWithRetries("stack.apply", failOnce())).rejects.toThrow(TypeError);
});
