import { expect, test } from "vitest";

import { scaleMax, formatChange, formatMetric } from "$lib/format/metric";

import { line, runs } from "./chart";
import { byLoad, gaps, stopOf } from "./heat";

test("missing samples split the line", () => {
  expect(runs([1, null, 0, 2]).map((run) => run.map(({ step }) => step))).toEqual([[0], [2, 3]]);
  const path = line([1, null, 0, 2], { width: 100, height: 50, top: 2, steps: 4 });
  expect(path.match(/M/g)).toHaveLength(2);
});

test("only steps without data are hatched", () => {
  const row = { node: "a", name: "a", answered: true, values: [0, null, null, 5] };
  expect(gaps(row, 6)).toEqual([
    [1, 3],
    [4, 6],
  ]);
  expect(stopOf(0, 100)).toBe(0);
  expect(stopOf(100, 100)).toBe(9);
});

test("node that does not answer is one gap", () => {
  expect(gaps({ node: "a", name: "a", answered: false, values: [] }, 3)).toEqual([[0, 3]]);
});

test("rows are sorted by their latest value, rows without data last", () => {
  const row = (name: string, values: (number | null)[]) => ({
    ...{ node: name, name, values },
    answered: values.length > 0,
  });
  const rows = [row("a", []), row("b", [90, 1]), row("c", [2, 50, null])];
  expect(byLoad(rows).map(({ name }) => name)).toEqual(["c", "b", "a"]);
});

test("values have units, and missing data is not zero", () => {
  expect(formatMetric("percent", 42)).toBe("42 %");
  expect(formatMetric("percent", 99.97)).toBe("100 %");
  expect(formatMetric("percent", 0.0421)).toBe("0.042 %");
  expect(formatMetric("bytes_per_second", 2_048)).toBe("2.0 KiB/s");
  expect(formatMetric("milliseconds", null)).toBe("No data");
  expect(formatChange("percent", -12)).toBe("−12 %");
});

test("scale ends at a round value above all", () => {
  expect(scaleMax("percent", [3, null])).toBe(100);
  expect(scaleMax("per_second", [23, 41])).toBe(50);
  expect(scaleMax("bytes", [3_000])).toBe(4_096);
  expect(scaleMax("count", [])).toBe(1);
});
