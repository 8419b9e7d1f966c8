import { expect, test } from "vitest";

import type { ComputerLoad, Metric, SeriesView, Workload } from "$lib/ipc/bindings";
import { scaleMax, formatMetric } from "$lib/format/metric";

import { isolatedSteps, ticksOf } from "./chart";
import { gaps, stopOf } from "./heat";
import { causeOf, rankedWorkloads, shadedWorkloads } from "./shares";
import { byLoad, chartsOf, describePeak, formatOverall, workloadCharts } from "./summary";

const series = (metric: Metric, mean: (number | null)[]): SeriesView => ({
  metric,
  mean,
  max: mean,
  summary: { mean: mean[0] ?? 0, seconds: mean.length, total: null, peak: null },
});
const computer = (fields: Partial<ComputerLoad>): ComputerLoad => ({
  ...{ node: "a", name: "a", answered: true, copy_until: null },
  ...{ series: [], disks: [], workloads: [] },
  ...fields,
});
const job = (name: string, cpu: number, memory = 0): Workload => ({
  kind: "job",
  name,
  cpu_percent: cpu,
  memory_bytes: memory,
  cpu: [cpu],
  memory: [memory],
});

test("samples between gaps get a dot", () => {
  expect(isolatedSteps([1, null, 0, 2, null, 0])).toEqual([0, 5]);
});

test("total and peak are those of the node, not those of the drawn line", () => {
  const at = new Date(2026, 2, 2, 14, 3, 7).getTime();
  const summary = {
    mean: 1,
    seconds: 60,
    total: 60,
    peak: { value: 36, at, is_of_one_replica: false },
  };
  const requests = { ...series("agent_requests", [5]), summary };

  expect(formatOverall(requests)).toBe("60");
  expect(describePeak(requests, at)).toBe("Peak of 36/s at 14:03:07");
});

test("disk activity and each used disk have a chart", () => {
  const used = series("disk_share", [99]);
  const load = computer({
    series: [series("disk_read", [1]), used],
    disks: [{ mount_point: "/mnt/usb", used }],
  });

  const labels = chartsOf(load, [load]).map(({ details }) => details.label);

  expect(labels).toEqual(["Disk read", "Disk used", "Disk /mnt/usb used"]);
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

test("small workloads are stacked on their own scale, without other programs", () => {
  const load = computer({
    series: [series("cpu", [90, null])],
    workloads: [
      { ...job("browser", 80), kind: "program" },
      { ...job("wiki", 0.25, 3_000), kind: "stack", cpu: [0.25, null] },
      { ...job("dns", 0.5, 500), kind: "container", cpu: [0.5, null] },
    ],
  });

  const [cpu, memory] = workloadCharts(shadedWorkloads(load), { from: 0, step_s: 10 });

  expect(cpu?.details.layers?.map(({ edge }) => edge)).toEqual([
    [0.25, null],
    [0.75, null],
  ]);
  expect([cpu?.details.top, memory?.details.top]).toEqual([0.8, 4_096]);
});

test("workload with much CPU time or much memory comes first, and the rest last", () => {
  const rest: Workload = { ...job("40 more", 9, 900), kind: "rest" };
  const workloads = [rest, job("idle", 0, 1), job("film", 5, 1), job("large", 0, 800)];

  const names = rankedWorkloads(computer({ workloads })).map(({ name }) => name);

  expect(names).toEqual(["large", "film", "idle", "40 more"]);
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
  const causeAt = (cpu: number) =>
    causeOf(computer({ series: [series("cpu", [cpu])], workloads: [job("film", 14)] }));

  expect(causeAt(18)).toEqual({ name: "the job film", percent: 14 });
  expect(causeAt(90)).toBeNull();
});

test("computer that was off for most of the period is not the busiest", () => {
  // In a long range, both have one step.
  const measured = (mean: number, seconds: number) =>
    computer({
      series: [{ ...series("cpu", [mean]), summary: { mean, seconds, total: null, peak: null } }],
    });
  const [off, on] = [measured(9, 60), measured(7, 180)];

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
