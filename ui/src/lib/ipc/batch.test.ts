import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { batch } from "./batch";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("what comes within a moment is taken in one go, in its order", () => {
  const seen: string[] = [];
  batch(() => seen.push("nodes"));
  vi.advanceTimersByTime(30);
  batch(() => seen.push("agents"));
  expect(seen).toEqual([]);

  vi.advanceTimersByTime(30);
  expect(seen).toEqual(["nodes", "agents"]);
});

test("what comes later waits for a moment of its own", () => {
  const seen: string[] = [];
  batch(() => seen.push("first"));
  vi.advanceTimersByTime(1_000);
  batch(() => seen.push("second"));

  expect(seen).toEqual(["first"]);
  vi.advanceTimersByTime(1_000);
  expect(seen).toEqual(["first", "second"]);
});

test("fault of one is told, and the others are taken", () => {
  const reported = vi.fn();
  vi.stubGlobal("reportError", reported);
  const taken = vi.fn();
  batch(() => {
    throw new Error("garbled");
  });
  batch(taken);

  vi.advanceTimersByTime(1_000);
  expect(taken).toHaveBeenCalledOnce();
  expect(reported).toHaveBeenCalledOnce();
});
