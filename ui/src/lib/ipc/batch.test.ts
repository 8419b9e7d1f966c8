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
  const seen: string[] = [];
  batch(() => seen.push("nodes"));
  vi.advanceTimersByTime(30);
  batch(() => seen.push("agents"));
  expect(seen).toEqual([]);

  vi.advanceTimersByTime(30);
  expect(seen).toEqual(["nodes", "agents"]);
});

test("later frames form the next batch", () => {
  const seen: string[] = [];
  batch(() => seen.push("first"));
  vi.advanceTimersByTime(1_000);
  batch(() => seen.push("second"));

  expect(seen).toEqual(["first"]);
  vi.advanceTimersByTime(1_000);
  expect(seen).toEqual(["first", "second"]);
});

test("failing callback is reported, and the rest of the batch runs", () => {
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
