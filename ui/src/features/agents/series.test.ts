// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { keyFigure } from "$lib/format/agent";
import type { AgentView, Metric, SeriesView } from "$lib/ipc/bindings";

import { totalTraffic } from "./rows";
import { chartsOf, statusShares } from "./series";

const DAY_MS = 86_400_000;
const series = (metric: Metric, total: number): SeriesView => ({
  metric,
  mean: [1],
  max: [1],
  summary: { mean: 1, seconds: 1, total, peak: null },
});
const agent = (change: Partial<AgentView>) =>
  ({
    kind: "program",
    runtime: { kind: "program", stdio: "log" },
    phase: "running",
    should_run: true,
    since: 0,
    ...change,
  }) as AgentView;

test("only agents that take messages have charts of messages", () => {
  const builtin = agent({ kind: "builtin", runtime: { kind: "builtin", agent: "echo" } });

  expect(chartsOf(agent({}))).toEqual(["agent_cpu", "agent_memory"]);
  expect(chartsOf(agent({ kind: "web" }))).not.toContain("agent_messages");
  expect(chartsOf(builtin)).toContain("agent_messages");
});

test("status classes have the shares of their counts, not of the drawn rates", () => {
  const rates = [series("agent_successes", 30), series("agent_server_errors", 10)];

  expect(statusShares(rates).map(({ share }) => share)).toEqual([75, 25]);
  expect(statusShares([series("agent_successes", 0)])).toEqual([]);
});

test("key figure fits the kind, and falls back to the time since the start", () => {
  const figure = (change: Partial<AgentView>) => keyFigure(agent(change), 19 * DAY_MS);
  const copies = [1, 141].map((requests_per_min) => agent({ traffic: { requests_per_min } }));

  expect(figure({ kind: "web", traffic: totalTraffic(copies) })).toBe("142 requests/min");
  expect(figure({ kind: "model", traffic: { tokens_per_s: 31 } })).toBe("31 tokens/s");
  expect(figure({ kind: "model", traffic: { requests_per_min: 0 } })).toBe("up, no requests");
  expect(figure({ kind: "mcp", traffic: { tools: 1 } })).toBe("1 tool");
  expect(figure({ kind: "tcp", traffic: { connections: 0 } })).toBe("up 19 days");
  expect(figure({ kind: "web", should_run: false, traffic: { requests_per_min: 3 } })).toBe(
    "stopped",
  );
});
