import { expect, test } from "vitest";

import { lastNight, limited, periodOf } from "./period";

const at = (day: number, hour: number) => new Date(2026, 2, day, hour).getTime();

test("last night ends in the morning, or now while it lasts", () => {
  expect(lastNight(at(1, 9))).toEqual({ from: at(0, 22), to: at(1, 7) });
  expect(lastNight(at(5, 23))).toEqual({ from: at(4, 22), to: at(5, 7) });
  expect(lastNight(at(5, 3))).toEqual({ from: at(4, 22), to: at(5, 3) });
});

test("zoom covers a minute at least, and never the future", () => {
  expect(limited({ from: 99_000, to: 101_000 }, 1e6)).toEqual({ from: 70_000, to: 130_000 });
  expect(limited({ from: 900_000, to: 1_100_000 }, 1e6)).toEqual({ from: 800_000, to: 1e6 });
});

test("invalid address shows the default period", () => {
  expect(periodOf({ range: "year", from: "9", to: "x" })).toEqual({ range: "15m", zoom: null });
});
