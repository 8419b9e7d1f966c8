// Names, units and compact values of metrics.

import type { Metric, MetricUnit } from "$lib/ipc/bindings";

import { bytes, count, LANGUAGE } from "./number";

type Display = { label: string; unit: MetricUnit };

export const METRICS = {
  cpu: { label: "CPU", unit: "percent" },
  memory: { label: "Memory", unit: "bytes" },
  memory_share: { label: "Memory used", unit: "percent" },
  disk_free: { label: "Disk free", unit: "bytes" },
  disk_share: { label: "Disk used", unit: "percent" },
  disk_read: { label: "Disk reads", unit: "bytes_per_second" },
  disk_write: { label: "Disk writes", unit: "bytes_per_second" },
  network_in: { label: "Received", unit: "bytes_per_second" },
  network_out: { label: "Sent", unit: "bytes_per_second" },
  cpu_temperature: { label: "CPU temperature", unit: "celsius" },
  gpu_load: { label: "GPU", unit: "percent" },
  gpu_memory_share: { label: "GPU memory used", unit: "percent" },
  gpu_temperature: { label: "GPU temperature", unit: "celsius" },
  process_cpu: { label: "CPU of Covey (of one core)", unit: "percent" },
  process_memory: { label: "Memory of Covey", unit: "bytes" },
  agents: { label: "Agents", unit: "count" },
  messages: { label: "Messages", unit: "per_second" },
  errors: { label: "Errors", unit: "per_second" },
  clock_offset: { label: "Clock offset", unit: "milliseconds" },
  latency_p50: { label: "Latency p50", unit: "milliseconds" },
  latency_p95: { label: "Latency p95", unit: "milliseconds" },
  latency_p99: { label: "Latency p99", unit: "milliseconds" },
  agent_cpu: { label: "CPU (of one core)", unit: "percent" },
  agent_memory: { label: "Memory", unit: "bytes" },
  agent_mailbox: { label: "Queued messages", unit: "count" },
  agent_messages: { label: "Messages", unit: "per_second" },
  agent_errors: { label: "Errors", unit: "per_second" },
  agent_restarts: { label: "Crashes", unit: "count" },
  agent_latency_p50: { label: "Latency p50", unit: "milliseconds" },
  agent_latency_p95: { label: "Latency p95", unit: "milliseconds" },
  agent_latency_p99: { label: "Latency p99", unit: "milliseconds" },
  agent_requests: { label: "Requests", unit: "per_second" },
  agent_successes: { label: "Responses 2xx", unit: "per_second" },
  agent_redirects: { label: "Responses 3xx", unit: "per_second" },
  agent_client_errors: { label: "Responses 4xx", unit: "per_second" },
  agent_server_errors: { label: "Responses 5xx", unit: "per_second" },
  agent_connections: { label: "Connections", unit: "count" },
  agent_tokens: { label: "Tokens written", unit: "per_second" },
} as const satisfies Record<Exclude<Metric, object>, Display>;

/** Returns the label and unit of a metric. Agents name their custom metrics. */
export function metricDisplay(metric: Metric): Display {
  return typeof metric === "string" ? METRICS[metric] : { label: metric.own, unit: "count" };
}

const twoDigitFormat = new Intl.NumberFormat(LANGUAGE, { maximumSignificantDigits: 2 });

/** Rounds to two significant digits, and to whole numbers from 100 on. */
function formatCompact(value: number): string {
  return value >= 100 || Number.isInteger(value) ? count(value) : twoDigitFormat.format(value);
}

/** Formats a value with its unit; `No data` if it was not measured. */
export function formatMetric(unit: MetricUnit, value: number | null | undefined): string {
  if (value === null || value === undefined) return "No data";
  switch (unit) {
    case "percent":
      return `${formatCompact(value)} %`;
    case "bytes":
      return bytes(value);
    case "bytes_per_second":
      return `${bytes(value)}/s`;
    case "per_second":
      return `${formatCompact(value)}/s`;
    case "count":
      return formatCompact(value);
    case "milliseconds":
      return `${formatCompact(value)} ms`;
    case "celsius":
      return `${count(Math.round(value))} °C`;
  }
}

/** Formats a use of CPUs, which is often tiny. */
export function formatCpuShare(percent: number): string {
  return percent > 0 && percent < 0.1 ? "< 0.1 %" : formatMetric("percent", percent);
}

/** Returns the top of a scale: 100 for percentages and temperatures, or a round number above all values. */
export function scaleMax(unit: MetricUnit, values: readonly (number | null)[]): number {
  const max = Math.max(0, ...values.filter((value) => value !== null));
  if (unit === "percent" || unit === "celsius") return Math.max(100, max);
  if (max === 0) return 1;
  const step = unit.startsWith("bytes")
    ? 2 ** Math.floor(Math.log2(max))
    : 10 ** Math.floor(Math.log10(max));
  return Math.ceil(max / step) * step;
}
