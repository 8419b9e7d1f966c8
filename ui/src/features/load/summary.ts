// Figures derived from the load of computers: their charts, captions and ranking.

import type { ComputerLoad, HeatView, LoadView, Metric, SeriesView } from "$lib/ipc/bindings";
import { formatMetric, metricDisplay, scaleMax } from "$lib/format/metric";
import { formatTime } from "$lib/format/time";

import { type Layer, type shadedWorkloads, stack } from "./shares";

export type ChartDetails = {
  label: string;
  /** Top of the scale, which charts side by side share. */
  top: number;
  /** Second line with the same unit. */
  second?: { label: string; series: SeriesView } | undefined;
  /** Stacked parts of the first line, lowest first. */
  layers?: Layer[];
};
export type LoadChart = { series: SeriesView; details: ChartDetails };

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
  [
    ["disk_read", "Disk read"],
    ["disk_write", "written"],
  ],
  [["disk_share", "Disk used"]],
  [
    ["cpu_temperature", "Temperature"],
    ["gpu_temperature", "GPU"],
  ],
] as const satisfies readonly (readonly (readonly [Metric, string])[])[];

/** Charts of workloads. Their CPU usage gets the scale of a count, which need not end at 100. */
const WORKLOAD_CHARTS = [
  { field: "cpu", metric: "agent_cpu", label: "CPU used", unit: "count" },
  { field: "memory", metric: "agent_memory", label: "Memory used", unit: "bytes" },
] as const;

export const seriesOf = (computer: ComputerLoad, metric: Metric): SeriesView | undefined =>
  computer.series.find((series) => series.metric === metric);

/** Formats the figure of the whole range: the total of a rate, the peak of a disk, else the mean. */
export function formatOverall({ metric, summary }: SeriesView): string {
  const { unit } = metricDisplay(metric);
  if (metric === "disk_share") return formatMetric(unit, summary?.peak?.value);

  const total = summary?.total ?? null;
  if (total === null) return formatMetric(unit, summary?.mean);
  return formatMetric(unit === "bytes_per_second" ? "bytes" : "count", total);
}

/** Says what kind of figure {@link formatOverall} returns. */
export function nameOverall({ metric, summary }: SeriesView): string {
  if (metric === "disk_share") return "at its fullest";
  if (!summary?.peak) return "whole range";
  return summary.total === null ? "average" : "in total";
}

/** Describes the highest second; null if the series has none above zero. */
export function describePeak({ metric, summary }: SeriesView, now: number): string | null {
  if (!summary?.peak || summary.peak.value === 0) return null;

  const { value, at, is_of_one_replica } = summary.peak;
  const text = `Peak of ${formatMetric(metricDisplay(metric).unit, value)} at ${formatTime(at, now)}`;
  return is_of_one_replica ? `${text} (one copy)` : text;
}

/** Says until when the history of a computer that is off is known; null for any other. */
export const describeCopy = ({ copy_until }: ComputerLoad, now: number): string | null =>
  copy_until === null ? null : `Offline. History until ${formatTime(copy_until, now)}.`;

/** Returns true for the CPU and the memory of a computer, whose charts come first. */
export const isMainChart = ({ metric }: SeriesView): boolean =>
  metric === "cpu" || metric === "memory_share";

/** Returns the charts of the CPU and the memory of workloads, on scales that fit just these. */
export function workloadCharts(
  shaded: ReturnType<typeof shadedWorkloads>,
  { from, step_s }: Pick<LoadView, "from" | "step_s">,
): LoadChart[] {
  return WORKLOAD_CHARTS.flatMap(({ field, metric, label, unit }) => {
    const layers = stack(shaded.map(({ workload, shade }) => ({ values: workload[field], shade })));
    const total = layers.at(-1)?.edge ?? [];
    const measured = total.filter((value) => value !== null);
    if (measured.length === 0) return [];

    const highest = Math.max(...measured);
    const at = from + total.indexOf(highest) * step_s * 1_000;
    // As in the table, the CPU usage is averaged over the steps without a workload too.
    const mean =
      field === "cpu"
        ? shaded.reduce((sum, { workload }) => sum + (workload.cpu_percent ?? 0), 0)
        : measured.reduce((sum, value) => sum + value, 0) / measured.length;
    const summary = {
      mean,
      seconds: measured.length * step_s,
      total: null,
      peak: { value: highest, at, is_of_one_replica: false },
    };
    const series = { metric, mean: total, max: total, summary };
    return [{ series, details: { label, top: scaleMax(unit, total), layers } }];
  });
}

/** Returns the top of a scale in percent on which the load of a quiet computer stays visible. */
function shareTop(series: readonly SeriesView[]): number {
  const highest = Math.max(...series.map(({ summary }) => summary?.peak?.value ?? 100));
  return [10, 20, 50].find((top) => highest <= top) ?? 100;
}

/** Returns the charts of what a computer measured, on scales that fit all of `neighbours`. */
export function chartsOf(computer: ComputerLoad, neighbours: readonly ComputerLoad[]): LoadChart[] {
  const disks = computer.disks.map(({ mount_point, used }) => ({
    series: used,
    details: { label: `Disk ${mount_point} used`, top: 100 },
  }));

  return CHART_LINES.flatMap((chart): LoadChart[] => {
    const lines: readonly (readonly [Metric, string])[] = chart;
    const [first, second] = lines.flatMap(([metric, label], index) => {
      const series = seriesOf(computer, metric);
      return series === undefined ? [] : [{ label, series, isMain: index === 0 }];
    });
    if (first === undefined) return [];
    const display = metricDisplay(first.series.metric);
    const compared = neighbours.flatMap((other) =>
      lines.flatMap(([metric]) => seriesOf(other, metric) ?? []),
    );
    const label = first.isMain ? first.label : display.label;
    const { series } = first;
    const top = isMainChart(series)
      ? shareTop(compared)
      : scaleMax(
          display.unit,
          compared.flatMap(({ mean }) => mean),
        );
    const details = { label, top, second };
    return [{ series, details }, ...(series.metric === "disk_share" ? disks : [])];
  });
}

export const peakCpu = (computer: ComputerLoad): number =>
  seriesOf(computer, "cpu")?.summary?.peak?.value ?? 0;

/** Sums the CPU load over the period, so that a computer gains nothing from having been off. */
function totalCpu(computer: ComputerLoad): number {
  const summary = seriesOf(computer, "cpu")?.summary;
  return summary ? summary.mean * summary.seconds : -1;
}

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
