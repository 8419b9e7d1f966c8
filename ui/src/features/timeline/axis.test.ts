import { expect, test } from "vitest";

import { axisOf, tickLabel } from "./axis";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const sizeOf = (width: number) => ({ width, minGap: 90 });

test("ticks fall on whole minutes and do not overlap", () => {
  const { marks } = axisOf([30_000, 930_000], sizeOf(450), 0);

  expect(marks).toEqual([180_000, 360_000, 540_000, 720_000, 900_000]);
  expect(axisOf([30_000, 930_000], sizeOf(2_000), 0).marks).toHaveLength(15);
});

test("ticks do not overlap for any span", () => {
  for (const spanMs of [300_000, 900_000, HOUR, 5 * HOUR, 3 * DAY, 40 * DAY, 900 * DAY]) {
    for (const width of [328, 700, 1_040]) {
      const { marks, step } = axisOf([7, 7 + spanMs], sizeOf(width), 0);

      expect((width * step) / spanMs).toBeGreaterThanOrEqual(90);
      expect(marks.length).toBeLessThanOrEqual(1 + width / 90);
    }
  }
});

test("ticks fall on whole hours and days of local time", () => {
  const utcOffset = 5.5 * HOUR;
  const { marks, step } = axisOf([0, 3 * DAY], sizeOf(328), utcOffset);

  expect(step).toBe(DAY);
  expect(marks.map((at) => (at + utcOffset) % DAY)).toEqual([0, 0, 0]);
});

test("tick shows the date at midnight, and the time otherwise", () => {
  const midnight = new Date(2026, 10, 27).getTime();

  expect(tickLabel(midnight + 6 * HOUR, 6 * HOUR)).toMatch(/^0?6:00/);
  expect(tickLabel(midnight, 6 * HOUR)).toMatch(/27/);
  expect(tickLabel(midnight + DAY, DAY)).toMatch(/28/);
});
