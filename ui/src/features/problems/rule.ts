// User-defined alert rules, in the syntax of the setting `alerts.rules` and as sentences.

import type { MetricRow, MetricSubject, MetricUnit, NodeView } from "$lib/ipc/bindings";
import { formatMetric, metricDisplay, METRICS } from "$lib/format/metric";
import { describeDuration } from "$lib/format/setting";

export type RuleDraft = {
  kind: MetricSubject;
  /** Agent or computer; `*` for all. */
  subject: string;
  /** Name of the metric; for agents, without the prefix `agent_`. */
  metric: string;
  comparison: "above" | "below";
  limit: number | null;
  seconds: number | null;
};

const MIB = 1_048_576;
const AGENT_PREFIX = "agent_";
/** Longest stem of a rule's name, which leaves room for a number within the node's 32 bytes. */
const MAX_STEM_LENGTH = 28;

/** Returns the metrics of agents or of computers, by the names that rules use. */
export function metricOptions(metrics: readonly MetricRow[], kind: MetricSubject) {
  const rows = metrics.filter(({ subject_kind }) => subject_kind === kind);
  return Object.fromEntries(
    rows.map(({ metric, description }) => [
      typeof metric === "string" ? metric.replace(AGENT_PREFIX, "") : metric.own,
      { label: metricDisplay(metric).label, hint: description.replaceAll("`", "") },
    ]),
  );
}

function displayOf(kind: string, metric: string): { label: string; unit: MetricUnit } {
  const key = kind === "agent" ? AGENT_PREFIX + metric.replace(AGENT_PREFIX, "") : metric;
  const known = Object.entries(METRICS).find(([name]) => name === key);
  return known?.[1] ?? { label: metric, unit: "count" };
}

/** Returns the unit in which the limit is typed; empty for a plain number. */
export function unitLabel({ kind, metric }: RuleDraft): string {
  const { unit } = displayOf(kind, metric);
  if (unit.startsWith("bytes")) return unit === "bytes" ? "MiB" : "MiB/s";
  return formatMetric(unit, 1).replace(/^[\d.,]+\s*/u, "");
}

/** Returns the text of a rule, under a name that no rule of `existing` has. */
export function ruleText(draft: RuleDraft, existing: readonly string[]): string {
  const { kind, subject, metric, comparison, limit, seconds } = draft;
  const factor = displayOf(kind, metric).unit.startsWith("bytes") ? MIB : 1;
  const stem = `${comparison === "below" ? "low" : "high"}-${metric.replaceAll("_", "-")}`;
  const first = stem.slice(0, MAX_STEM_LENGTH);
  let name = first;
  for (let number = 2; existing.some((rule) => rule.startsWith(`${name}:`)); number += 1)
    name = `${first}-${number}`;
  const sign = comparison === "below" ? "<" : ">";
  return `${name}: ${kind} ${subject} ${metric} ${sign} ${(limit ?? 0) * factor} for ${seconds ?? 0}s`;
}

/** Returns a rule as a sentence: `Memory of any agent above 40 MiB for 30 s`. */
export function describeRule(
  rule: string,
  nodes: readonly Pick<NodeView, "id" | "name">[],
): string {
  const [, kind = "", subject = "", metric = "", sign, limit, , span = ""] = rule.split(" ");
  const { label, unit } = displayOf(kind, metric);
  const threshold = `${sign === "<" ? "below" : "above"} ${formatMetric(unit, Number(limit))}`;
  const owner = describeSubject(kind, subject, nodes);
  return `${label} of ${owner} ${threshold} for ${describeDuration(span)}`;
}

/** Returns the subject of a rule in words. */
export function describeSubject(
  kind: string,
  subject: string,
  nodes: readonly Pick<NodeView, "id" | "name">[],
): string {
  if (subject === "*") return kind === "agent" ? "any agent" : "any computer";
  const isIdPrefix = kind === "node" && subject.length >= 8;
  return nodes.find(({ id }) => isIdPrefix && id.startsWith(subject))?.name ?? subject;
}
