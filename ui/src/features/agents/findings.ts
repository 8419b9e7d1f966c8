// Anomalies in the last hour of an agent, each with its evidence.

import type { AgentView, Metric, MethodProfile, SeriesView } from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { formatMetric, METRICS } from "$lib/format/metric";
import { pluralize } from "$lib/format/number";

export type Finding = {
  name: string;
  evidence: string;
  /** Tab of the agent's page that explains the finding. */
  tab: "logs" | "settings" | "activity";
};

type Agent = Pick<AgentView, "restarts" | "last_exit">;
type KnownMetric = keyof typeof METRICS;
type Hour = {
  agent: Agent;
  /** Values of the last minutes. */
  recent: (metric: KnownMetric, minutes?: number) => readonly number[];
  /** Values before the recent ones. */
  earlier: (metric: KnownMetric) => readonly number[];
  methods: readonly MethodProfile[];
};

/** Minutes that a rise must last. Ordinary peaks are shorter. */
const RECENT_MINUTES = 10;
/** Minutes after which a call counts as stuck. A slow call may last one or two. */
const STUCK_MINUTES = 3;
/** Minimum number of calls for a meaningful failure rate. */
const MIN_CALLS = 20;
/** Minimum number of restarts for a finding; a single crash may be an accident. */
const MIN_RESTARTS = 3;

const mean = (values: readonly number[]): number =>
  values.length === 0 ? 0 : values.reduce((sum, value) => sum + value, 0) / values.length;

/**
 * Reports a metric whose recent mean is at least `minimum`, and at least `factor` times its earlier
 * mean.
 */
function detectRise(
  hour: Hour,
  metric: KnownMetric,
  { name, factor, minimum }: { name: string; factor: number; minimum: number },
): Finding | undefined {
  const [before, after] = [mean(hour.earlier(metric)), mean(hour.recent(metric))];
  if (hour.earlier(metric).length < RECENT_MINUTES || after < minimum || after < before * factor) {
    return undefined;
  }
  const format = (value: number) => formatMetric(METRICS[metric].unit, value);
  return {
    name,
    evidence: `From ${format(before)} to ${format(after)} within the hour`,
    tab: "logs",
  };
}

const RULES: readonly ((hour: Hour) => Finding | undefined)[] = [
  ({ recent }) => {
    const [mailboxSizes, messageRates] = [
      recent("agent_mailbox", STUCK_MINUTES),
      recent("agent_messages", STUCK_MINUTES),
    ];
    if (Math.min(mailboxSizes.length, messageRates.length) < STUCK_MINUTES) return undefined;
    if (Math.min(...mailboxSizes) < 1 || Math.max(...messageRates) > 0) return undefined;
    const backlog = pluralize(Math.round(mailboxSizes.at(-1) ?? 0), "message");
    return {
      name: "Stuck",
      evidence: `${backlog} queued or running, none answered in 3 minutes`,
      tab: "logs",
    };
  },
  (hour) => detectRise(hour, "agent_mailbox", { name: "Messages pile up", factor: 3, minimum: 10 }),
  (hour) =>
    detectRise(hour, "agent_latency_p95", { name: "Slower than before", factor: 3, minimum: 100 }),
  (hour) =>
    detectRise(hour, "agent_memory", {
      name: "Memory grows",
      factor: 1.5,
      minimum: 64 * 1_048_576,
    }),
  ({ recent }) => {
    const cpuPercents = recent("agent_cpu");
    if (cpuPercents.length < RECENT_MINUTES || Math.min(...cpuPercents) < 95) return undefined;
    return { name: "Busy", evidence: "A whole processor in use for 10 minutes", tab: "logs" };
  },
  ({ recent }) => {
    const errorRate = mean(recent("agent_errors"));
    const requestRate = mean(recent("agent_requests"));
    const callRate = requestRate + mean(recent("agent_messages"));
    if (callRate * RECENT_MINUTES * 60 < MIN_CALLS || errorRate < callRate / 10) return undefined;
    const share = formatMetric("percent", (100 * errorRate) / callRate);
    const name = requestRate > 0 ? "Failing requests" : "Failing calls";
    return { name, evidence: `${share} within 10 minutes`, tab: "logs" };
  },
  ({ methods }) => {
    const worst = methods.find(({ calls, failed }) => calls >= MIN_CALLS && failed >= calls / 2);
    if (worst === undefined) return undefined;
    const evidence = `${worst.failed} of ${pluralize(worst.calls, "call")} failed`;
    return { name: `Failing method ${worst.method}`, evidence, tab: "logs" };
  },
  ({ agent: { last_exit: exit } }) =>
    exit?.reason.kind === "over_memory"
      ? { name: "Memory limit too low", evidence: exitCause(exit.reason), tab: "settings" }
      : undefined,
  ({ agent: { restarts, last_exit: exit } }) => {
    if (restarts < MIN_RESTARTS || exit === null) return undefined;
    const evidence = `${pluralize(restarts, "restart")}, the last after: ${exitCause(exit.reason)}`;
    return { name: "Repeated crashes", evidence, tab: "activity" };
  },
];

/** Returns the findings for an hour of metrics, in steps of a minute. */
export function findingsOf(
  agent: Agent,
  series: readonly SeriesView[],
  methods: readonly MethodProfile[],
): readonly Finding[] {
  const values = (metric: Metric) =>
    series.find((entry) => entry.metric === metric)?.mean.filter((value) => value !== null) ?? [];
  const hour: Hour = {
    agent,
    recent: (metric, minutes = RECENT_MINUTES) => values(metric).slice(-minutes),
    earlier: (metric) => values(metric).slice(0, -RECENT_MINUTES),
    methods,
  };
  return RULES.flatMap((rule) => rule(hour) ?? []);
}
