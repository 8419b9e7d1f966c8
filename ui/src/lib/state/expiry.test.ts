import { afterEach, expect, test, vi } from "vitest";

import { expiring } from "./expiry";

afterEach(() => {
  vi.useRealTimers();
});

test("rows outlast a change of page, but not the absence of all readers", () => {
  vi.useFakeTimers();
  const stop = vi.fn();
  const store = expiring({ rows: [] as string[], start: () => stop }, ["rows"]);
  const stopFirst = store.start();
  store.rows = ["backup"];

  stopFirst();
  const [stopSecond, stopThird] = [store.start(), store.start()];
  stopSecond();
  vi.runAllTimers();
  expect(store.rows).toEqual(["backup"]);

  stopThird();
  vi.runAllTimers();
  expect(store.rows).toEqual([]);
  expect(stop).toHaveBeenCalledTimes(3);
});
