// User-defined alert rules, in the syntax of the setting `alerts.rules`.

import type { MetricSubject, MetricUnit } from "$lib/ipc/bindings";
import { METRICS } from "$lib/format/metric";

export type RuleDraft = {
  name: string;
  kind: MetricSubject;
  /** Agent or computer; `*` for all. */
  subject: string;
  /** Name of the metric; for agents, without the prefix `agent_`. */
  metric: string;
  comparison: "above" | "below";
  limit: number | null;
  seconds: number;
};

/** Units in which thresholds are typed, such as MiB for bytes. */
const UNITS = {
  percent: "%",
  bytes: "MiB",
  bytes_per_second: "MiB/s",
  per_second: "per second",
  count: "",
  milliseconds: "ms",
  celsius: "°C",
} as const satisfies Record<MetricUnit, string>;
const MIB = 1_048_576;
const AGENT_PREFIX = "agent_";

/** Returns the metrics of agents or of computers, as rules name them. */
export function metricNames(kind: MetricSubject): { name: string; label: string }[] {
  return Object.entries(METRICS)
    .filter(([key]) => key.startsWith(AGENT_PREFIX) === (kind === "agent"))
    .map(([key, { label }]) => ({
      name: kind === "agent" ? key.slice(AGENT_PREFIX.length) : key,
      label,
    }));
}

function unitOf({ kind, metric }: RuleDraft): MetricUnit {
  const key = kind === "agent" ? AGENT_PREFIX + metric : metric;
  return Object.entries(METRICS).find(([name]) => name === key)?.[1].unit ?? "count";
}

/** Returns the unit of the threshold; empty for a plain number. */
export const unitLabel = (draft: RuleDraft): string => UNITS[unitOf(draft)];

export function ruleText(draft: RuleDraft): string {
  const { name, kind, subject, metric, comparison, limit, seconds } = draft;
  const amount = (limit ?? 0) * (unitOf(draft).startsWith("bytes") ? MIB : 1);
  const sign = comparison === "below" ? "<" : ">";
  return `${name}: ${kind} ${subject} ${metric} ${sign} ${amount} for ${seconds}s`;
}
