// Tests the contents of the picture, its moves, and the routes of its lines.

import { expect, test } from "vitest";

import type { AgentView, EventView, NodeState, NodeView } from "$lib/ipc/bindings";

import { formatRate, formatUsage } from "./computer";
import { describeMove, MOVE_DISPLAY_MS, MoveTracker, recentMoveEvents } from "./moves";
import { brokenLinks, columnCount, mostImportant, placeAgents, rowLimit } from "./picture";
import { route } from "./routing";

test("each agent is on a reachable computer or in the list of the rest", () => {
  const agents = [
    agent("wiki", "a", { takeover: { node: "b", has_copy: false } }),
    agent("lost", "c", { takeover: { node: "b", has_copy: false } }),
    agent("stopped", "a", { health: "stopped" }),
    agent("waiting", null, { health: "waiting" }),
  ];

  const { byNode, nowhere } = placeAgents(agents, [node("a"), node("b"), node("c", "down")]);

  expect(names(byNode.get("a")!.running)).toEqual(["wiki"]);
  expect(names(byNode.get("b")!.standby)).toEqual(["wiki"]);
  expect(names(nowhere)).toEqual(["lost", "stopped", "waiting"]);
});

test("unhealthy agents and services are the last to be hidden", () => {
  const agents = [
    agent("ada", "a", { kind: "builtin" }),
    agent("ben", "a", { kind: "program" }),
    agent("wiki", "a"),
    agent("zed", "a", { kind: "builtin", health: "unhealthy" }),
  ];

  expect(names(mostImportant(agents, 3))).toEqual(["zed", "wiki", "ben"]);
  expect([6, 7, 8].map((total) => rowLimit(total, 6))).toEqual([6, 7, 6]);
});

test("link is broken only between computers that both run", () => {
  const seenAs = (by: string, state: NodeState) => [{ node: by, state }];
  const nodes = [
    node("a"),
    node("b", "alive", seenAs("c", "down")),
    node("c", "alive", seenAs("b", "down")),
    node("d", "down", seenAs("b", "alive")),
    node("e", "down"),
  ];

  expect(brokenLinks(nodes, false).map(String)).toEqual(["b,c", "a,d"]);
  expect(brokenLinks([node("a"), node("e", "down")], true)).toEqual([["a", "e"]]);
});

test("cards are spread evenly over their rows", () => {
  expect([columnCount(4, 4), columnCount(4, 3), columnCount(5, 4), columnCount(2, 0)]).toEqual([
    4, 2, 3, 1,
  ]);
});

test("failover is a move at once, gets its duration from the event, and expires", () => {
  const tracker = new MoveTracker();
  tracker.update([agent("wiki", "a")], [], 0);
  tracker.update([agent("wiki", null)], [], 1_000);
  const arrived = [agent("wiki", "b")];

  const early = tracker.update(arrived, [], 2_000).get("wiki")!;
  const measured = tracker.update(arrived, [moved(2_400)], 3_000).get("wiki")!;
  const later = 3_000 + MOVE_DISPLAY_MS;

  expect([early.from, describeMove(early)]).toEqual(["a", "moved"]);
  expect(describeMove(measured)).toBe("moved in 2.4 s");
  expect(tracker.update(arrived, recentMoveEvents([moved(2_400)], later), later).size).toBe(0);
});

test("agent that is stopped or removed and starts elsewhere has not moved", () => {
  for (const between of [[], [agent("wiki", null, { health: "stopped" })]]) {
    const tracker = new MoveTracker();
    tracker.update([agent("wiki", "a")], [], 0);
    tracker.update(between, [], 1);

    expect(tracker.update([agent("wiki", "b")], [], 2).size).toBe(0);
  }
});

test("line to a distant card passes above the card between", () => {
  const anchor = (left: number) => ({
    card: { left, right: left + 100, top: 0, bottom: 200 },
    row: { left: left + 10, right: left + 90, top: 50, bottom: 70 },
  });

  const points = route(anchor(0), anchor(220), 10);

  expect(points.join(" ")).toBe("90,60 105,60 105,-5 215,-5 215,60 230,60");
});

test("amounts fit beside their label", () => {
  expect(formatUsage(1_100, 65_536)).toBe("1.1 / 64 GiB");
  expect([812_000, 3_400_000].map(formatRate)).toEqual(["793 KiB/s", "3.2 MiB/s"]);
});

function agent(id: string, host: string | null, fields: Partial<AgentView> = {}): AgentView {
  return { id, node: host, health: "healthy", kind: "web", ...fields } as AgentView;
}

function node(id: string, state: NodeState = "alive", seen_by: NodeView["seen_by"] = []) {
  return { id, this: id === "a", state, seen_by };
}

function moved(wall: number): EventView {
  const payload = { kind: "agent_moved", name: "wiki", from: "a", to: "b", downtime_ms: 2_400 };
  return { stamp: { wall }, payload } as EventView;
}

function names(agents: readonly AgentView[]): string[] {
  return agents.map(({ id }) => id);
}
