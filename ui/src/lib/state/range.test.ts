import { expect, test } from "vitest";

import { TIME_RANGES, timeRangeOf, steppedTimeRange } from "./range";

test("time range defaults to a quarter of an hour", () => {
  expect(timeRangeOf(undefined).ms).toBe(900_000);
  expect(timeRangeOf("a week").ms).toBe(900_000);
  expect(timeRangeOf("all").ms).toBeNull();
});

test("steps between time ranges stop at both ends", () => {
  const [nearest, second] = TIME_RANGES;

  expect(steppedTimeRange(nearest, 1)).toBe(second);
  expect(steppedTimeRange(second, -1)).toBe(nearest);
  expect(steppedTimeRange(nearest, -1)).toBe(nearest);
  expect(steppedTimeRange(timeRangeOf("all"), 1)).toBe(timeRangeOf("all"));
});
