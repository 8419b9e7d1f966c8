// Figures derived from the load of computers: their charts, averages, and what kept them busy.

import type { ComputerLoad, HeatView, LoadView, Metric, SeriesView } from "$lib/ipc/bindings";
import { formatMetric, metricDisplay, scaleMax } from "$lib/format/metric";

export type ChartDetails = {
  label: string;
  /** Top of the scale, which charts side by side share. */
  top: number;
  /** Second line with the same unit. */
  second?: { label: string; series: SeriesView } | undefined;
};
export type LoadChart = { series: SeriesView; details: ChartDetails };
export type SeriesSummary = { last: number; mean: number; peak: number; peakStep: number };

/** Part of the load of a computer from which an agent or job is named as its cause. */
const MIN_CAUSE_SHARE = 0.25;

/** Charts of a computer in order, each with the metrics and labels of its lines. */
export const CHART_LINES = [
  [
    ["cpu", "CPU"],
    ["gpu_load", "GPU"],
  ],
  [
    ["memory_share", "Memory"],
    ["gpu_memory_share", "GPU memory"],
  ],
  [
    ["network_in", "Network in"],
    ["network_out", "out"],
  ],
  [["disk_share", "Disk used"]],
  [
    ["cpu_temperature", "Temperature"],
    ["gpu_temperature", "GPU"],
  ],
] as const satisfies readonly (readonly (readonly [Metric, string])[])[];

export const seriesOf = (computer: ComputerLoad, metric: Metric): SeriesView | undefined =>
  computer.series.find((series) => series.metric === metric);

/** Summarises the measured steps; null without any. The peak is that of the drawn line. */
export function summarise(series: SeriesView | undefined): SeriesSummary | null {
  const values = series?.mean.filter((value) => value !== null) ?? [];
  const last = values.at(-1);
  if (series === undefined || last === undefined) return null;
  const peak = Math.max(...values);
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  return { last, mean, peak, peakStep: series.mean.indexOf(peak) };
}

export const meanCpu = (computer: ComputerLoad): number | null =>
  summarise(seriesOf(computer, "cpu"))?.mean ?? null;

/** Returns the charts of what a computer measured, on scales that fit all of `neighbours`. */
export function chartsOf(computer: ComputerLoad, neighbours: readonly ComputerLoad[]): LoadChart[] {
  return CHART_LINES.flatMap((chart) => {
    const lines: readonly (readonly [Metric, string])[] = chart;
    const [first, second] = lines.flatMap(([metric, label], index) => {
      const series = seriesOf(computer, metric);
      return series === undefined ? [] : [{ label, series, isMain: index === 0 }];
    });
    if (first === undefined) return [];
    const display = metricDisplay(first.series.metric);
    const means = neighbours.flatMap((other) =>
      lines.flatMap(([metric]) => seriesOf(other, metric)?.mean ?? []),
    );
    const label = first.isMain ? first.label : display.label;
    return [
      { series: first.series, details: { label, top: scaleMax(display.unit, means), second } },
    ];
  });
}

export type WorkloadRow = {
  kind: "agent" | "job" | "rest";
  name: string;
  /** Mean share of the computer's CPUs in percent; null: not measured. */
  cpu: number | null;
  memory: number | null;
};

/** Returns the `limit` busiest agents and jobs, followed by the rest of the computer's load. */
export function workloadRows(computer: ComputerLoad, limit: number): WorkloadRow[] {
  const rows: WorkloadRow[] = (computer.workloads ?? []).slice(0, limit).map((workload) => ({
    kind: workload.kind,
    name: workload.name,
    cpu: workload.cpu_percent === null ? null : workload.cpu_percent / Math.max(1, computer.cpus),
    memory: workload.memory_bytes,
  }));
  const total = meanCpu(computer);
  if (total === null || computer.workloads === null) return rows;
  const rest = rows.reduce((left, { cpu }) => left - (cpu ?? 0), total);
  return [...rows, { kind: "rest", name: "Everything else", cpu: Math.max(0, rest), memory: null }];
}

/** Names the busiest agent or job with its share of the CPUs, if it explains much of the load. */
export function describeCause(computer: ComputerLoad): string | null {
  const [first] = workloadRows(computer, 1);
  const cpu = first?.cpu ?? 0;
  if (first === undefined || first.kind === "rest") return null;
  if (cpu < Math.max(1, MIN_CAUSE_SHARE * (meanCpu(computer) ?? 0))) return null;
  const name = first.kind === "job" ? `the job ${first.name}` : first.name;
  return `${name} used ${formatMetric("percent", Math.round(cpu))}`;
}

export const peakCpu = (computer: ComputerLoad): number =>
  summarise(seriesOf(computer, "cpu"))?.peak ?? 0;

/** Sums the CPU load over the period, so that a computer gains nothing from having been off. */
const totalCpu = (computer: ComputerLoad): number =>
  seriesOf(computer, "cpu")?.mean.reduce<number>((sum, value) => sum + (value ?? 0), 0) ?? -1;

/** Returns the computers by their total CPU load, highest first, and those without data last. */
export const byLoad = (computers: readonly ComputerLoad[]): ComputerLoad[] =>
  [...computers].sort((a, b) => totalCpu(b) - totalCpu(a));

/** Returns the CPU load of all computers as a heat map. */
export function heatOf({ from, step_s, steps, computers }: LoadView): HeatView {
  const rows = computers.map((computer) => {
    const { node, name, answered } = computer;
    return { node, name, answered, values: seriesOf(computer, "cpu")?.mean ?? [] };
  });
  return { metric: "cpu", from, step_s, steps, rows };
}
