// Alert rules that people write, in the form of the setting `alerts.rules`.

import type { MetricSubject, MetricUnit } from "$lib/ipc/bindings";
import { METRICS } from "$lib/format/metric";

export type RuleDraft = {
  name: string;
  kind: MetricSubject;
  /** Agent or computer; `*` for all. */
  subject: string;
  /** Name of the metric, for agents without `agent_`. */
  metric: string;
  comparison: "above" | "below";
  limit: number | null;
  seconds: number;
};

/** Units of limits: nobody counts bytes. */
const UNITS = {
  percent: "%",
  bytes: "MiB",
  bytes_per_second: "MiB/s",
  per_second: "per second",
  count: "",
  milliseconds: "ms",
} as const satisfies Record<MetricUnit, string>;
const MIB = 1_048_576;
const AGENT = "agent_";

/** Metrics of agents or of computers, by the names that rules have for them. */
export function metricNames(kind: MetricSubject): { name: string; label: string }[] {
  return Object.entries(METRICS)
    .filter(([key]) => key.startsWith(AGENT) === (kind === "agent"))
    .map(([key, { label }]) => ({ name: kind === "agent" ? key.slice(AGENT.length) : key, label }));
}

function unitOf({ kind, metric }: RuleDraft): MetricUnit {
  const key = kind === "agent" ? AGENT + metric : metric;
  return Object.entries(METRICS).find(([known]) => known === key)?.[1].unit ?? "count";
}

/** Unit in which a person states the limit; empty for a number alone. */
export const unitLabel = (draft: RuleDraft): string => UNITS[unitOf(draft)];

export function ruleText(draft: RuleDraft): string {
  const { name, kind, subject, metric, comparison, limit, seconds } = draft;
  const amount = (limit ?? 0) * (unitOf(draft).startsWith("bytes") ? MIB : 1);
  const sign = comparison === "below" ? "<" : ">";
  return `${name}: ${kind} ${subject} ${metric} ${sign} ${amount} for ${seconds}s`;
}
