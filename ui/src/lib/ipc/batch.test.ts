import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { batch } from "./batch";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("frames that arrive together run as one batch, in order", () => {
  const calls: string[] = [];
  batch(() => calls.push("nodes"));
  vi.advanceTimersByTime(30);
  batch(() => calls.push("agents"));
  expect(calls).toEqual([]);

  vi.advanceTimersByTime(30);
  expect(calls).toEqual(["nodes", "agents"]);
});

test("later frames form the next batch", () => {
  const calls: string[] = [];
  batch(() => calls.push("first"));
  vi.advanceTimersByTime(1_000);
  batch(() => calls.push("second"));

  expect(calls).toEqual(["first"]);
  vi.advanceTimersByTime(1_000);
  expect(calls).toEqual(["first", "second"]);
});

test("failing callback is reported, and the rest of the batch runs", () => {
  const reportError = vi.fn();
  vi.stubGlobal("reportError", reportError);
  const callback = vi.fn();
  batch(() => {
    throw new Error("garbled");
  });
  batch(callback);

  vi.advanceTimersByTime(1_000);
  expect(callback).toHaveBeenCalledOnce();
  expect(reportError).toHaveBeenCalledOnce();
});
