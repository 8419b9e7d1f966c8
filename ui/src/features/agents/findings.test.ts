import { expect, test } from "vitest";

import type { Metric, SeriesView } from "$lib/ipc/bindings";

import { findingsOf } from "./findings";

const healthyAgent = { restarts: 0, last_exit: null };
/** Returns an hour of the value `before`, followed by the values `last`. */
const series = (metric: Metric, before: number, last: number[]): SeriesView => {
  const mean = [...Array.from({ length: 60 - last.length }, () => before), ...last];
  return { metric, mean, min: mean, max: mean };
};
const names = (...args: Parameters<typeof findingsOf>) =>
  findingsOf(...args).map(({ name }) => name);
const tenMinutesOf = (value: number) => Array.from({ length: 10 }, () => value);

test("finding requires a lasting anomaly", () => {
  const idle = series("agent_messages", 4, [0, 0, 0]);
  expect(names(healthyAgent, [idle, series("agent_mailbox", 0, [2, 5, 7])], [])).toEqual(["Stuck"]);
  expect(names(healthyAgent, [idle, series("agent_mailbox", 0, [0, 5, 7])], [])).toEqual([]);

  const hot = [
    series("agent_cpu", 20, tenMinutesOf(100)),
    series("agent_latency_p95", 40, tenMinutesOf(400)),
  ];
  expect(names(healthyAgent, hot, [])).toEqual(["Slower than before", "Busy"]);
  expect(names(healthyAgent, [series("agent_cpu", 20, [...tenMinutesOf(100), 30])], [])).toEqual(
    [],
  );
});

test("failures and crashes are findings with their number", () => {
  const method = { method: "add", calls: 40, failed: 30, p50_us: 9, p95_us: 12 };
  expect(findingsOf(healthyAgent, [], [method])[0]?.evidence).toBe("30 of 40 calls failed");

  const last_exit = { reason: { kind: "exited", code: 2 } as const, tail: [], handling: false };
  const [crashes] = findingsOf({ restarts: 4, last_exit }, [], []);
  expect(crashes?.evidence).toBe("4 restarts, the last after: exited with code 2");
});
