import { expect, test } from "vitest";

import type { EventKind, EventView, Sentence } from "$lib/ipc/bindings";

import { type Fold, foldEvents, foldNotable, lineOf, tonesOf } from "./fold";
import { sentenceText } from "./sentence";

let seq = 0;
function event(origin: string, seconds: number, payload: EventView["payload"]): EventView {
  const stamp = { wall: seconds * 1_000, counter: 0, node: origin };
  return { origin, seq: (seq += 1), stamp, actor: null, payload, sentence: sentenceOf(payload) };
}

/** Stand-in for the sentence of the node. */
function sentenceOf(payload: EventKind): Sentence {
  if (payload.kind === "reported") return [payload.type];
  if (
    (payload.kind === "problem_opened" || payload.kind === "problem_ended") &&
    "node" in payload.subject
  ) {
    return [`${payload.kind} on `, payload.subject, ": value"];
  }
  if (payload.kind === "agent_moved") {
    const { from, name, to } = payload;
    return [{ node: from }, " was lost; ", { agent: name }, " moved to ", { node: to }];
  }
  if (payload.kind === "agent_exited") return [`${payload.name} ${payload.next}`];
  return "name" in payload ? [`${payload.kind} ${payload.name}`] : [payload.kind];
}

const member = (kind: "member_up" | "member_suspected", node: string): EventKind => ({
  kind,
  node,
});
const down = (node: string): EventKind => ({ kind: "member_down", node, cause: "silent" });
const nodeLostAlert = (kind: "problem_opened" | "problem_ended", node: string): EventKind =>
  kind === "problem_opened"
    ? { kind, rule: "node_lost", subject: { node }, severity: "critical", text: "", episode: 1 }
    : { kind, rule: "node_lost", subject: { node }, text: "", episode: 1 };
const names = (agentCount: number) => Array.from({ length: agentCount }, (_, i) => `worker.${i}`);

const text = (fold: Fold): string => sentenceText(lineOf(fold).parts, String, String);
const lines = (events: EventView[]) =>
  foldEvents(events.toSorted((a, b) => b.stamp.wall - a.stamp.wall)).map(text);

/** Returns the events that three nodes record when `c` is unplugged for half a minute. */
function outage(agentCount: number): { before: EventView[]; after: EventView[] } {
  const pairs = [
    ["a", "c"],
    ["b", "c"],
    ["c", "a"],
    ["c", "b"],
  ] as const;
  const before = [
    ...pairs.map(([reporter, subject]) => event(reporter, 1, member("member_suspected", subject))),
    ...pairs.map(([reporter, subject]) => event(reporter, 6, down(subject))),
    ...names(agentCount).flatMap((name) => [
      event("a", 6, { kind: "agent_placed", name, reason: "node_down" }),
      event("a", 7, { kind: "agent_started", name }),
    ]),
    event("a", 16, nodeLostAlert("problem_opened", "c")),
    event("c", 8, {
      kind: "problem_opened",
      rule: "no_quorum",
      subject: { node: "c" },
      severity: "critical",
      text: "",
      episode: 1,
    }),
  ];
  const after = [
    ...pairs.map(([reporter, subject]) => event(reporter, 31, member("member_up", subject))),
    event("b", 32, nodeLostAlert("problem_ended", "c")),
    ...names(agentCount).flatMap((name) => [
      event("a", 31, { kind: "claim_lost", name, winner: "c", reason: "epoch", won: {}, lost: {} }),
      event("a", 32, { kind: "agent_exited", name, reason: { kind: "stopped" }, next: "stopping" }),
    ]),
  ];
  return { before, after };
}

test("partition of half a minute is two lines, with 311 agents", () => {
  const { before, after } = outage(311);

  expect(lines(before)).toEqual([
    "c went offline",
    "311 agents start on other computers: theirs went offline",
  ]);
  expect(lines([...before, ...after])).toEqual([
    "c was offline for 30 s",
    "311 agents ran twice during a network split. Duplicates were stopped.",
  ]);
});

test("node that lost all others at once is cut off, and two that lost each other share a line", () => {
  const cutOffEvents = [event("c", 6, down("a")), event("c", 6, down("b"))];
  expect(lines(cutOffEvents)).toEqual(["c was cut off"]);
  const pairEvents = [event("a", 6, down("b")), event("b", 7, down("a"))];
  expect(lines(pairEvents)).toEqual(["a and b were disconnected"]);
});

test("each of a few agents has a line with its last event", () => {
  const started = (name: string, at: number) => [
    event("a", at, { kind: "agent_start_requested", name }),
    event("a", at + 1, { kind: "agent_placed", name, reason: "unplaced" }),
    event("a", at + 2, { kind: "agent_started", name }),
  ];
  expect(lines([...started("greeter", 1), ...started("cache", 10)])).toEqual([
    "agent_started cache",
    "agent_started greeter",
  ]);
  const groupEvents = names(5).flatMap((name) => started(name, 1));
  expect(lines([...groupEvents, ...started("greeter", 20)])).toEqual([
    "agent_started greeter",
    "5 agents started",
  ]);
  expect(lines(names(5).flatMap((name) => started(name, 1)))).toEqual(["5 agents started"]);
});

test("events that precede the failure of an agent are folded into the failure's line", () => {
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
  expect(lines(events)).toEqual(["crashy failed", "4 agents started"]);
  const started = event("a", 2, { kind: "agent_started", name: "worker.0" });
  expect(lines([...names(4).map(placed), started])).toEqual(["4 agents: 1 started, 3 starting"]);
});

test("repetitions of a problem are one line", () => {
  const alertFields = (node: string) => ({ rule: "cpu", subject: { node }, episode: 1 }) as const;
  const raised = (node: string, at: number) =>
    event("a", at, { kind: "problem_opened", ...alertFields(node), severity: "warning", text: "" });
  const cleared = event("a", 9, { kind: "problem_ended", ...alertFields("b"), text: "" });
  expect(lines([raised("a", 1), raised("b", 2), raised("a", 3), cleared])).toEqual([
    "problem_ended on b: value",
    "problem_opened on a: value (2 times)",
    "problem_opened on b: value",
  ]);
  expect(lines([raised("a", 1)])).toEqual(["problem_opened on a: value"]);
});

test("merged event counts once per occurrence or agent", () => {
  const flapped = (kind: "member_up" | "member_down", at: number) =>
    event("a", at, {
      ...(kind === "member_up" ? member(kind, "c") : down("c")),
      times: 12,
      since: 1,
    });
  expect(lines([flapped("member_down", 600), flapped("member_up", 601)])).toEqual([
    "c was offline 12 times",
  ]);
  const started = { kind: "agent_started", name: "worker.1", times: 9, since: 1 } as const;
  expect(lines([{ ...event("a", 9, started), repeats: "9 times in 8 s" }])).toEqual([
    "agent_started worker.1 (9 times in 8 s)",
  ]);
  const groupEvent = { ...started, names: names(9) };
  expect(
    lines([event("a", 9, groupEvent), event("a", 8, { kind: "agent_started", name: "x" })]),
  ).toEqual(["10 agents started"]);
});

test("equal events fold into one line with a count, and a long gap starts a new line", () => {
  const paid = (at: number) =>
    event("a", at, { kind: "reported", type: "shop.paid", body: {}, class: "local" });
  expect(lines([paid(1), paid(2), paid(3), paid(200)])).toEqual([
    "shop.paid",
    "shop.paid (3 times)",
  ]);
});

/** Returns the events with which `to` takes an agent over from `c`. */
function takeover(to: string, at: number, name: string, names?: string[]): EventView[] {
  const merged = names && { names, times: names.length, since: 0 };
  const move = { name, from: "c", to, cause: "lost", downtime_ms: at * 1_000 } as const;
  return [
    event(to, at - 1, { kind: "agent_placed", name, reason: "node_down", ...merged }),
    event(to, at, { kind: "agent_started", name, ...merged }),
    event(to, at, { kind: "agent_moved", ...move, ...merged }),
  ];
}

const loss = () => [
  event("a", 1, member("member_suspected", "c")),
  event("b", 6, down("c")),
  event("a", 16, nodeLostAlert("problem_opened", "c")),
];

test("failover is one story, with its cause first", () => {
  expect(lines([...loss(), ...takeover("a", 5, "hello")])).toEqual([
    "c was lost; hello moved to a",
  ]);
  expect(lines([...loss(), ...takeover("a", 5, "hello"), ...takeover("a", 30, "wiki")])).toEqual([
    "c was lost; hello and wiki moved to a within 30 s",
  ]);
});

test("story of a loss is found among the errors", () => {
  const events = [...loss(), ...takeover("a", 5, "hello")];
  const folds = foldEvents(events.toSorted((a, b) => b.stamp.wall - a.stamp.wall));

  expect(folds.flatMap(tonesOf)).toContain("bad");
});

test("story counts the agents of merged events", () => {
  const events = [...takeover("a", 5, "hello"), ...takeover("b", 7, "worker.0", names(300))];

  expect(lines([...loss(), ...events])).toEqual([
    "c was lost; 301 agents moved to b and a within 7 s",
  ]);
});

test("return of the computer and a later crash are not part of the story", () => {
  const reason = { kind: "exited", code: 1 } as const;
  const later = [
    event("a", 20, { kind: "agent_exited", name: "hello", reason, next: "backing_off" }),
    ...["a", "b"].map((reporter) => event(reporter, 31, member("member_up", "c"))),
  ];

  expect(lines([...loss(), ...takeover("a", 5, "hello"), ...later])).toEqual([
    "c was offline for 30 s",
    "hello backing_off",
    "c was lost; hello moved to a",
  ]);
});

test("merged events of an outage stay in one line", () => {
  const merged = { name: "worker.0", names: names(9), times: 9, since: 0 };
  const events = [
    event("a", 1, { kind: "agent_placed", reason: "node_down", ...merged }),
    event("a", 20, { kind: "agent_started", ...merged }),
  ];

  expect(lines(events)).toEqual(["9 agents start on other computers: theirs went offline"]);
});

test("notable events leave out programs' events and short delays", () => {
  const events = [
    event("a", 4, member("member_up", "b")),
    event("a", 3, member("member_suspected", "b")),
    event("a", 2, { kind: "reported", type: "shop.paid", body: {} }),
    event("a", 1, { kind: "agent_started", name: "hello" }),
  ];

  expect(foldNotable(events, 5).map(text)).toEqual(["agent_started hello"]);
});
