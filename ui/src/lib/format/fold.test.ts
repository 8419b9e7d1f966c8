import { expect, test } from "vitest";

import type { EventRecord, EventKind } from "$lib/ipc/bindings";

import { type Fold, foldEvents, lineOf } from "./fold";

let seq = 0;
function event(origin: string, seconds: number, fact: EventRecord["fact"]): EventRecord {
  const stamp = { wall: seconds * 1_000, counter: 0, node: origin };
  return { origin, seq: (seq += 1), stamp, actor: null, fact };
}

const member = (kind: "member_up" | "member_suspected", node: string): EventKind => ({
  kind,
  node,
});
const down = (node: string): EventKind => ({ kind: "member_down", node, cause: "silent" });
const lost = (kind: "alert_raised" | "alert_cleared", node: string): EventKind =>
  kind === "alert_raised"
    ? { kind, rule: "node_lost", subject: { node }, severity: "critical", value: null, episode: 1 }
    : { kind, rule: "node_lost", subject: { node }, raised: 0, episode: 1 };
const names = (many: number) => Array.from({ length: many }, (_, i) => `worker.${i}`);

const text = (fold: Fold): string =>
  lineOf(fold)
    .parts.map((part) =>
      typeof part === "string" ? part : "node" in part ? part.node : part.agent,
    )
    .join("");
const told = (events: EventRecord[]) =>
  foldEvents(events.toSorted((a, b) => b.stamp.wall - a.stamp.wall)).map(text);

/** Returns the events that three nodes record when `c` is unplugged for half a minute. */
function outage(many: number): { before: EventRecord[]; after: EventRecord[] } {
  const pairs = [
    ["a", "c"],
    ["b", "c"],
    ["c", "a"],
    ["c", "b"],
  ] as const;
  const before = [
    ...pairs.map(([by, of]) => event(by, 1, member("member_suspected", of))),
    ...pairs.map(([by, of]) => event(by, 6, down(of))),
    ...names(many).flatMap((name) => [
      event("a", 6, { kind: "agent_placed", name, reason: "node_down" }),
      event("a", 7, { kind: "agent_started", name }),
    ]),
    event("a", 16, lost("alert_raised", "c")),
    event("c", 8, {
      kind: "alert_raised",
      rule: "no_quorum",
      subject: { node: "c" },
      severity: "critical",
      value: 1,
      episode: 1,
    }),
  ];
  const after = [
    ...pairs.map(([by, of]) => event(by, 31, member("member_up", of))),
    event("b", 32, lost("alert_cleared", "c")),
    ...names(many).flatMap((name) => [
      event("a", 31, { kind: "claim_lost", name, winner: "c", reason: "epoch", won: {}, lost: {} }),
      event("a", 32, { kind: "agent_exited", name, reason: { kind: "stopped" }, next: "stopping" }),
    ]),
  ];
  return { before, after };
}

test("cable that is out for half a minute is two lines, with 311 agents", () => {
  const { before, after } = outage(311);

  expect(told(before)).toEqual([
    "c went offline",
    "311 agents restarted on other computers: theirs went offline",
  ]);
  expect(told([...before, ...after])).toEqual([
    "c was offline for 30 s",
    "311 agents ran twice during a network split. Duplicates were stopped.",
  ]);
});

test("node that lost all others at once is cut off, and two that lost each other are told together", () => {
  const alone = [event("c", 6, down("a")), event("c", 6, down("b"))];
  expect(told(alone)).toEqual(["c was cut off"]);
  const pair = [event("a", 6, down("b")), event("b", 7, down("a"))];
  expect(told(pair)).toEqual(["a and b were disconnected"]);
});

test("each of a few agents has a line with its last event", () => {
  const started = (name: string, at: number) => [
    event("a", at, { kind: "agent_start_requested", name }),
    event("a", at + 1, { kind: "agent_placed", name, reason: "unplaced" }),
    event("a", at + 2, { kind: "agent_started", name }),
  ];
  expect(told([...started("greeter", 1), ...started("cache", 10)])).toEqual([
    "cache runs on a",
    "greeter runs on a",
  ]);
  const crowd = names(5).flatMap((name) => started(name, 1));
  expect(told([...crowd, ...started("greeter", 20)])).toEqual([
    "greeter runs on a",
    "5 agents started",
  ]);
  expect(told(names(5).flatMap((name) => started(name, 1)))).toEqual(["5 agents started"]);
});

test("what led to the failure of an agent is part of its line alone", () => {
  const reason = { kind: "exited", code: 3 } as const;
  const exited = (at: number, next: "backing_off" | "failed") =>
    event("a", at, { kind: "agent_exited", name: "crashy", reason, next });
  const placed = (name: string) =>
    event("a", 1, { kind: "agent_placed", name, reason: "unplaced" });
  const events = [
    ...[...names(4), "crashy"].map(placed),
    ...names(4).map((name) => event("a", 2, { kind: "agent_started", name })),
    exited(2, "backing_off"),
    exited(9, "failed"),
  ];
  expect(told(events)).toEqual([
    "crashy stopped on a: exited with code 3, restart limit reached",
    "4 agents started",
  ]);
  const started = event("a", 2, { kind: "agent_started", name: "worker.0" });
  expect(told([...names(4).map(placed), started])).toEqual(["4 agents: 1 started, 3 starting"]);
});

test("alerts of one rule are one line, and name each node once", () => {
  const about = (node: string) => ({ rule: "cpu", subject: { node }, episode: 1 }) as const;
  const raised = (node: string, at: number) =>
    event("a", at, { kind: "alert_raised", ...about(node), severity: "warning", value: 100 });
  const cleared = event("a", 9, { kind: "alert_cleared", ...about("b"), raised: 0 });
  expect(told([raised("a", 1), raised("b", 2), raised("a", 3), cleared])).toEqual([
    "Resolved: high CPU on b",
    "High CPU on a and b",
  ]);
  expect(told([raised("a", 1)])).toEqual(["High CPU on a: 100 %"]);
});

test("events that stand for several count for as many", () => {
  const flapped = (kind: "member_up" | "member_down", at: number) =>
    event("a", at, {
      ...(kind === "member_up" ? member(kind, "c") : down("c")),
      times: 12,
      since: 1,
    });
  expect(told([flapped("member_down", 600), flapped("member_up", 601)])).toEqual([
    "c was offline 12 times",
  ]);
  const started = { kind: "agent_started", name: "worker.1", times: 9, since: 1 } as const;
  expect(told([event("a", 9, started)])).toEqual(["worker.1 runs on a (9 times in 8 s)"]);
  const all = { ...started, names: names(9) };
  expect(told([event("a", 9, all), event("a", 8, { kind: "agent_started", name: "x" })])).toEqual([
    "10 agents started",
  ]);
});

test("equal events are one line with a count, and a pause begins another", () => {
  const paid = (at: number) =>
    event("a", at, { kind: "reported", type: "shop.paid", body: {}, class: "local" });
  expect(told([paid(1), paid(2), paid(3), paid(200)])).toEqual([
    "shop.paid",
    "shop.paid (3 times)",
  ]);
});
