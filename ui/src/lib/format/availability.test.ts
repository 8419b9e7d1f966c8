import { expect, test } from "vitest";

import {
  describeData,
  describeTotals,
  formatRecentUptime,
  formatUptime,
  recordedPeriods,
} from "./availability";

const NONE = { up_ms: 0, down_ms: 0, stopped_ms: 0, unknown_ms: 0 };

test("only a range without an outage has 100 %", () => {
  expect(formatUptime({ ...NONE, up_ms: 2_592_000_000, down_ms: 1 })).toBe("99.99 %");
  expect(formatUptime({ ...NONE, up_ms: 5, stopped_ms: 5 })).toBe("100 %");
});

test("unknown time has no percentage, and is named", () => {
  const totals = { ...NONE, unknown_ms: 6_900_000 };

  expect(formatUptime(totals)).toBe("–");
  expect(describeTotals(totals)).toEqual(["1 h 55 min unknown"]);
});

test("a failover names a time only if changes may be missing", () => {
  const data = { kind: "failover", loss: "nothing", text: "It lost nothing", after: null } as const;

  expect(describeData(data, 0)).toBe("It lost nothing.");
  expect(describeData({ ...data, after: 0 }, 0)).toMatch(/everything up to \d/);
});

test("uptime is labelled with no period that is longer than its records", () => {
  const labelsAfter = (days: number) =>
    recordedPeriods(0, days * 86_400_000).map(({ label }) => label.replace(/^Since .*/u, "Since"));

  expect(labelsAfter(0.001)).toEqual(["Since"]);
  expect(labelsAfter(3)).toEqual(["24 hours", "Since"]);
  expect(labelsAfter(30)).toEqual(["24 hours", "7 days", "30 days"]);
});

test("a minute of records is no week without an outage", () => {
  const minute = { up_ms: 60_000, down_ms: 0, stopped_ms: 0, unknown_ms: 0 };

  expect(formatRecentUptime(minute, 7 * 86_400_000)).toBe("1 min");
  expect(formatRecentUptime(minute, 60_000)).toBe("100 %");
});
