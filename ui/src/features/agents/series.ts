// Choice and sums of the series on an agent's page.

import type { AgentKind, AgentView, Metric, SeriesView } from "$lib/ipc/bindings";
import { acceptsMessages } from "$lib/format/agent";

const REQUEST_CHARTS = ["agent_requests", "agent_errors", "agent_latency_p95"] as const;
const MESSAGE_CHARTS = [
  "agent_messages",
  "agent_errors",
  "agent_latency_p95",
  "agent_mailbox",
] as const;
const CHARTS = {
  web: [...REQUEST_CHARTS, "agent_connections"],
  tcp: ["agent_connections"],
  model: ["agent_tokens", ...REQUEST_CHARTS],
  mcp: REQUEST_CHARTS,
  container: [],
  program: [],
  builtin: [],
} as const satisfies Record<AgentKind, readonly Metric[]>;

export const STATUS_CLASSES = [
  { metric: "agent_successes", label: "2xx succeeded", tone: "ok" },
  { metric: "agent_redirects", label: "3xx redirected", tone: "active" },
  { metric: "agent_client_errors", label: "4xx bad requests", tone: "warn" },
  { metric: "agent_server_errors", label: "5xx failed", tone: "bad" },
] as const;

/** Returns the metrics that the page of an agent draws, in their order. */
export function chartsOf({ kind, runtime }: Pick<AgentView, "kind" | "runtime">): Metric[] {
  // The gateway sees only some of the clients of a stack.
  if (runtime.kind === "project" && runtime.compose_name) return ["agent_cpu", "agent_memory"];
  const messageCharts = acceptsMessages(runtime) ? MESSAGE_CHARTS : [];
  return [...new Set<Metric>([...CHARTS[kind], ...messageCharts, "agent_cpu", "agent_memory"])];
}

/** Returns the share of each status class in percent; empty without requests. */
export function statusShares(series: readonly SeriesView[]) {
  const sums = STATUS_CLASSES.map((status) => {
    const rates = series.find(({ metric }) => metric === status.metric)?.mean ?? [];
    return { ...status, sum: rates.reduce<number>((sum, rate) => sum + (rate ?? 0), 0) };
  });
  const total = sums.reduce((total, { sum }) => total + sum, 0);
  return total === 0
    ? []
    : sums.map(({ sum, ...rest }) => ({ ...rest, share: (100 * sum) / total }));
}
