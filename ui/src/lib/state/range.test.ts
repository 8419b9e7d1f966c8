import { expect, test } from "vitest";

import { TIME_RANGES, timeRangeOf, steppedTimeRange } from "./range";

test("address that says nothing of the reach means a quarter of an hour", () => {
  expect(timeRangeOf(undefined).ms).toBe(900_000);
  expect(timeRangeOf("a week").ms).toBe(900_000);
  expect(timeRangeOf("all").ms).toBeNull();
});

test("steps go from the nearest reach to the farthest and no further", () => {
  const [nearest, second] = TIME_RANGES;

  expect(steppedTimeRange(nearest, 1)).toBe(second);
  expect(steppedTimeRange(second, -1)).toBe(nearest);
  expect(steppedTimeRange(nearest, -1)).toBe(nearest);
  expect(steppedTimeRange(timeRangeOf("all"), 1)).toBe(timeRangeOf("all"));
});
