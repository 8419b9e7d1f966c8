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

/** Returns the status classes that occurred, with their counts and their shares in percent. */
export function statusShares(series: readonly SeriesView[]) {
  const classes = STATUS_CLASSES.map((status) => ({
    ...status,
    total: series.find(({ metric }) => metric === status.metric)?.summary?.total ?? 0,
  })).filter(({ total }) => total > 0);

  const requests = classes.reduce((sum, { total }) => sum + total, 0);
  return classes.map((status) => ({ ...status, share: (100 * status.total) / requests }));
}
