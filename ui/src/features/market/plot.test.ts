import { expect, test } from "vitest";

import { HEIGHT, level, axisLabels } from "./plot";

test("largest amount is near the top, and zero at the bottom", () => {
  expect(level(0, 70)).toBe(HEIGHT);
  expect(level(70, 70)).toBeGreaterThan(0);
  expect(level(70, 70)).toBeLessThan(HEIGHT / 10);
});

test("axis labels do not overlap, and the most important stay", () => {
  expect(axisLabels([70, 50], 70)).toEqual([70, 50, 0]);
  expect(axisLabels([70, 69, 2], 70)).toEqual([70, 2]);
  expect(axisLabels([], 1)).toEqual([0]);
});
