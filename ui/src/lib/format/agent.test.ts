import { expect, test } from "vitest";

import { canResume, canStop, statusOf } from "./agent";

function exited(code: number, shouldRun: boolean): Parameters<typeof statusOf>[0] {
  return {
    health: "stopped",
    phase: "finished",
    should_run: shouldRun,
    last_exit: { reason: { kind: "exited", code }, tail: [], handling: false },
  };
}

test("program that exited with an error and is not restarted has failed", () => {
  expect(statusOf(exited(0, true))).toBe("finished");
  expect(statusOf(exited(1, true))).toBe("failed");
  expect(statusOf(exited(1, false))).toBe("failed");
});

test("program that ended with an error can be resumed, but not stopped", () => {
  expect(canResume(exited(1, false))).toBe(true);
  expect(canStop(exited(1, false))).toBe(false);
});
