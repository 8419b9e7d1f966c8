// Anomalies in the last hour of an agent, each with its evidence.

import type { AgentView, Metric, MethodProfile, SeriesView } from "$lib/ipc/bindings";
import { exitCause } from "$lib/format/agent";
import { measure, METRICS } from "$lib/format/metric";
import { counted } from "$lib/format/number";

export type Finding = {
  name: string;
  evidence: string;
  /** Tab of the agent's page that explains the finding. */
  tab: "logs" | "settings" | "activity";
};

type Agent = Pick<AgentView, "restarts" | "last_exit">;
type Known = keyof typeof METRICS;
type Hour = {
  agent: Agent;
  /** Values of the last minutes. */
  recent: (metric: Known, minutes?: number) => readonly number[];
  /** Values before the recent ones. */
  earlier: (metric: Known) => readonly number[];
  methods: readonly MethodProfile[];
};

/** Minutes that a rise must last. Ordinary peaks are shorter. */
const LASTING = 10;
/** Minutes after which a call counts as stuck. A slow call may last one or two. */
const STUCK = 3;
/** Minimum number of calls for a meaningful failure rate. */
const ENOUGH_CALLS = 20;
/** A single crash may be an accident. */
const MANY_RESTARTS = 3;

const mean = (values: readonly number[]): number =>
  values.length === 0 ? 0 : values.reduce((sum, value) => sum + value, 0) / values.length;

/** Reports a metric that rose by the factor `times` from a value above `least`. */
function rise(
  hour: Hour,
  metric: Known,
  [name, times, least]: [name: string, times: number, least: number],
): Finding | undefined {
  const [before, after] = [mean(hour.earlier(metric)), mean(hour.recent(metric))];
  if (hour.earlier(metric).length < LASTING || after < least || after < before * times) {
    return undefined;
  }
  const format = (value: number) => measure(METRICS[metric].unit, value);
  return {
    name,
    evidence: `From ${format(before)} to ${format(after)} within the hour`,
    tab: "logs",
  };
}

const RULES: readonly ((hour: Hour) => Finding | undefined)[] = [
  ({ recent }) => {
    const [waiting, done] = [recent("agent_mailbox", STUCK), recent("agent_messages", STUCK)];
    if (Math.min(waiting.length, done.length) < STUCK) return undefined;
    if (Math.min(...waiting) < 1 || Math.max(...done) > 0) return undefined;
    const much = counted(Math.round(waiting.at(-1) ?? 0), "message");
    return {
      name: "Stuck",
      evidence: `${much} queued or running, none answered in 3 minutes`,
      tab: "logs",
    };
  },
  (hour) => rise(hour, "agent_mailbox", ["Mailbox grows", 3, 10]),
  (hour) => rise(hour, "agent_latency_p95", ["Slower than before", 3, 100]),
  (hour) => rise(hour, "agent_memory", ["Memory grows", 1.5, 64 * 1_048_576]),
  ({ recent }) => {
    const busy = recent("agent_cpu");
    if (busy.length < LASTING || Math.min(...busy) < 95) return undefined;
    return { name: "Busy", evidence: "A whole processor in use for 10 minutes", tab: "logs" };
  },
  ({ recent }) => {
    const [failed, all] = [mean(recent("agent_errors")), mean(recent("agent_messages"))];
    if (all * LASTING * 60 < ENOUGH_CALLS || failed < all / 10) return undefined;
    const share = measure("percent", (100 * failed) / all);
    return { name: "Failing calls", evidence: `${share} within 10 minutes`, tab: "logs" };
  },
  ({ methods }) => {
    const worst = methods.find(({ calls, failed }) => calls >= ENOUGH_CALLS && failed >= calls / 2);
    if (worst === undefined) return undefined;
    const evidence = `${worst.failed} of ${counted(worst.calls, "call")} failed`;
    return { name: `Failing method ${worst.method}`, evidence, tab: "logs" };
  },
  ({ agent: { last_exit: exit } }) =>
    exit?.reason.kind === "over_memory"
      ? { name: "Memory limit too low", evidence: exitCause(exit.reason), tab: "settings" }
      : undefined,
  ({ agent: { restarts, last_exit: exit } }) => {
    if (restarts < MANY_RESTARTS || exit === null) return undefined;
    const evidence = `${counted(restarts, "restart")}, the last after: ${exitCause(exit.reason)}`;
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
    series.find((one) => one.metric === metric)?.mean.filter((value) => value !== null) ?? [];
  const hour: Hour = {
    agent,
    recent: (metric, minutes = LASTING) => values(metric).slice(-minutes),
    earlier: (metric) => values(metric).slice(0, -LASTING),
    methods,
  };
  return RULES.flatMap((rule) => rule(hour) ?? []);
}
