import { expect, test } from "vitest";

import type { CallEdge, CallGraphAgent, CallStats } from "$lib/ipc/bindings";

import { fold, MAX_CARDS } from "./cards";
import { findingsOf } from "./findings";
import { totalOf } from "./stats";

const FAST: CallStats = {
  calls: 10,
  errors: 0,
  timeouts: 0,
  calls_per_s: 1,
  errors_per_s: 0,
  mean_us: 1_000,
  max_us: 1_000,
  pending: 0,
  oldest_pending_ms: null,
  idle_ms: 0,
};
const SLOW = { ...FAST, mean_us: 900_000, max_us: 900_000 };

function edge(name: string, to: string, stats = FAST): CallEdge {
  return { from: { kind: "agent", name }, to, stats, last_error: null };
}

function agent(name: string, received = FAST, own_us = 1_000): CallGraphAgent {
  return { name, exists: true, node: "attic", replica_of: null, received, own_us };
}

function labelsOf(agents: CallGraphAgent[], edges: CallEdge[] = []): string[] {
  const findings = findingsOf({ agents, edges, computers: [], unlisted_calls: 0 });
  return findings.map(({ agent, label }) => `${agent}: ${label}`);
}

test("slow agent is told from those that wait for it or for a lock", () => {
  const agents = [agent("shop", SLOW), agent("till", SLOW), agent("prices", SLOW, 900_000)];
  expect(labelsOf(agents, [edge("shop", "prices", SLOW)])).toEqual([
    "prices: Slow",
    "shop: Waits for prices",
    "till: Waits for others",
  ]);
});

test("call that never ends marks the last agent of its chain", () => {
  const stuck = { ...FAST, pending: 1, oldest_pending_ms: 9_000 };
  const agents = [agent("shop", stuck), agent("prices", stuck)];
  expect(labelsOf(agents, [edge("shop", "prices", stuck)])).toEqual([
    "shop: Waits for prices",
    "prices: No answer for 9 s",
  ]);
});

test("old errors, old delays and a removal mark no agent", () => {
  const old = { ...SLOW, errors: 3, calls_per_s: 0, idle_ms: 3_600_000 };
  expect(labelsOf([agent("shop", old, 900_000), { ...agent("gone"), exists: false }])).toEqual([]);
});

test("200 unrelated agents fold into few cards that keep every call and each pinned agent", () => {
  const names = Array.from({ length: 200 }, (_, index) => `a${index}z`);
  const edges = names.map((name, index) => edge(name, names[(index * index + 1) % 200]!));
  const agents = names.map((name) => agent(name));

  const { cards, flows } = fold(edges, agents, new Set(["a77z"]));

  expect(cards.size).toBeLessThanOrEqual(MAX_CARDS);
  expect(cards.get("a77z")!.members).toEqual(["a77z"]);
  expect([...cards.values()].flatMap(({ members }) => members)).toHaveLength(200);
  expect(totalOf(flows.map(({ totals }) => totals)).calls).toBe(2_000);
});
