import { expect, test } from "vitest";

import { TIME_RANGES, timeRangeOf, adjacentTimeRange } from "./range";

test("time range defaults to a quarter of an hour", () => {
  expect(timeRangeOf(undefined).ms).toBe(900_000);
  expect(timeRangeOf("a week").ms).toBe(900_000);
  expect(timeRangeOf("all").ms).toBeNull();
});

test("steps between time ranges stop at both ends", () => {
  const [shortest, second] = TIME_RANGES;

  expect(adjacentTimeRange(shortest, 1)).toBe(second);
  expect(adjacentTimeRange(second, -1)).toBe(shortest);
  expect(adjacentTimeRange(shortest, -1)).toBe(shortest);
  expect(adjacentTimeRange(timeRangeOf("all"), 1)).toBe(timeRangeOf("all"));
});
