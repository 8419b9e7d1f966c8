import { expect, test } from "vitest";

import type { ComputerLoad, Metric } from "$lib/ipc/bindings";
import { scaleMax, formatMetric } from "$lib/format/metric";

import { isolatedSteps, ticksOf } from "./chart";
import { gaps, stopOf } from "./heat";
import { byLoad, chartsOf, describeCause, summarise, workloadRows } from "./summary";

const series = (metric: Metric, mean: (number | null)[]) => ({
  metric,
  mean,
  min: mean,
  max: mean,
});
const computer = (fields: Partial<ComputerLoad>): ComputerLoad => ({
  ...{ node: "a", name: "a", cpus: 4, answered: true, series: [], workloads: [] },
  ...fields,
});

test("samples between gaps get a dot, and gaps do not lower the average", () => {
  expect(isolatedSteps([1, null, 0, 2, null, 0])).toEqual([0, 5]);
  expect(summarise(series("cpu", [10, null, 30]))).toMatchObject({ mean: 20, peakStep: 2 });
  expect(summarise(series("cpu", [null]))).toBeNull();
});

test("only measured metrics get a chart, on the scale of all computers", () => {
  const quiet = computer({ series: [series("network_in", [9]), series("gpu_temperature", [50])] });
  const loud = computer({ series: [series("network_out", [3_000])] });

  const charts = chartsOf(quiet, [quiet, loud]).map(({ details }) => [details.label, details.top]);

  expect(charts).toEqual([
    ["Network in", 4_096],
    ["GPU temperature", 100],
  ]);
});

test("workloads and the rest add up to the load of the computer", () => {
  const film = { kind: "job", name: "film", cpu_percent: 200, memory_bytes: null } as const;

  const rows = workloadRows(computer({ series: [series("cpu", [60])], workloads: [film] }), 3);

  expect(rows.map(({ name, cpu }) => [name, cpu])).toEqual([
    ["film", 50],
    ["Everything else", 10],
  ]);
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

test("only a workload with much of the load is named as its cause", () => {
  const film = { kind: "job", name: "film", cpu_percent: 56, memory_bytes: null } as const;
  const causeAt = (cpu: number) =>
    describeCause(computer({ series: [series("cpu", [cpu])], workloads: [film] }));

  expect(causeAt(18)).toBe("the job film used 14 %");
  expect(causeAt(90)).toBeNull();
});

test("computer that was off for most of the period is not the busiest", () => {
  const off = computer({ name: "off", series: [series("cpu", [null, null, 9])] });
  const on = computer({ name: "on", series: [series("cpu", [2, 2, 18])] });
  expect(byLoad([off, on])[0]).toBe(on);
});

test("computers are ranked by their total load, those without data last", () => {
  const withCpu = (name: string, mean: number[]) =>
    computer({ name, series: [series("cpu", mean)] });
  const computers = [computer({}), withCpu("b", [1, 50]), withCpu("c", [90, 1])];
  expect(byLoad(computers).map(({ name }) => name)).toEqual(["c", "b", "a"]);
});

test("values have units, and missing data is not zero", () => {
  expect(formatMetric("percent", 42)).toBe("42 %");
  expect(formatMetric("percent", 99.97)).toBe("100 %");
  expect(formatMetric("percent", 0.0421)).toBe("0.042 %");
  expect(formatMetric("bytes_per_second", 2_048)).toBe("2.0 KiB/s");
  expect(formatMetric("milliseconds", null)).toBe("No data");
  expect(formatMetric("celsius", 53.6)).toBe("54 °C");
});

test("scale ends at a round value above all", () => {
  expect(scaleMax("percent", [3, null])).toBe(100);
  expect(scaleMax("per_second", [23, 41])).toBe(50);
  expect(scaleMax("bytes", [3_000])).toBe(4_096);
  expect(scaleMax("count", [])).toBe(1);
});

test("scale has no tick at half a byte", () => {
  expect(ticksOf("bytes_per_second", 1)).toEqual([0, 1]);
  expect(ticksOf("count", 4)).toEqual([0, 2, 4]);
  expect(ticksOf("per_second", 1)).toEqual([0, 0.5, 1]);
});
