import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { EventRecord, EventKind } from "$lib/ipc/bindings";

import { absencesOf } from "./absences";
import { type Instance, instancesOf, packLane } from "./instances";

const EMPTY_CLUSTER = { agents: [], nodes: [] };

function eventsOf(
  ...entries: [wall: number, origin: string, payload: EventRecord["payload"]][]
): EventRecord[] {
  return entries.map(([wall, origin, payload], seq) => ({
    origin,
    seq,
    stamp: { wall, counter: 0, node: origin },
    actor: null,
    payload,
  }));
}

const started = (name: string): EventKind => ({ kind: "agent_started", name });

test("loss of a node ends its instances, and each move has a source and a reason", () => {
  const { instances } = instancesOf(
    eventsOf(
      [10, "a", started("x")],
      [50, "b", { kind: "member_down", node: "a", cause: "silent" }],
      [60, "b", { kind: "agent_placed", name: "x", reason: "node_down" }],
      [70, "b", started("x")],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(instances.map(({ node, from, until, end }) => ({ node, from, until, end }))).toEqual([
    { node: "a", from: 10, until: 50, end: "lost" },
    { node: "b", from: 70, until: null, end: "runs" },
  ]);
  expect(instances[1]?.cameFrom).toEqual({
    node: "a",
    at: 50,
    why: "its computer went offline",
  });
});

test("event about several agents starts an instance of each", () => {
  const groupEvent = { ...started("y"), times: 2, since: 9, names: ["x", "y"] };
  const { instances } = instancesOf(eventsOf([10, "a", groupEvent]), EMPTY_CLUSTER, 0);

  expect(instances.map(({ agent, from }) => [agent, from])).toEqual([
    ["x", 9],
    ["y", 9],
  ]);
});

test("instance that exits before it runs begins at its placement", () => {
  const placed: EventKind = { kind: "agent_placed", name: "x", reason: "unplaced" };
  const failed = (next: "backing_off" | "failed"): EventKind => ({
    kind: "agent_exited",
    name: "x",
    reason: { kind: "exited", code: 3 },
    next,
  });
  const { instances } = instancesOf(
    eventsOf(
      [50, "a", placed],
      [51, "a", failed("backing_off")],
      [52, "a", { ...placed, reason: "restart" }],
      [53, "a", failed("failed")],
      [80, "b", { ...placed, times: 1, since: 60 }],
      [81, "b", { ...failed("failed"), times: 1, since: 61 }],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(instances).toMatchObject([
    { node: "a", from: 50, isStartKnown: true, until: 53, end: "failed" },
    { node: "b", from: 60, isStartKnown: true, until: 61, end: "failed" },
  ]);
});

test("restarts belong to one instance, which the last failure ends", () => {
  const failed = (next: "starting" | "failed"): EventKind => ({
    kind: "agent_exited",
    name: "x",
    reason: { kind: "exited", code: 1 },
    next,
  });
  const { instances } = instancesOf(
    eventsOf(
      [10, "a", started("x")],
      [20, "a", failed("starting")],
      [21, "a", started("x")],
      [30, "a", failed("failed")],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(instances).toHaveLength(1);
  expect(instances[0]).toMatchObject({ restarts: [21], until: 30, end: "failed" });
});

test("instance without a start event has an unknown start", () => {
  const reason = { kind: "stopped" } as const;
  const { instances } = instancesOf(
    eventsOf([50, "a", { kind: "agent_exited", name: "x", reason, next: "stopping" }]),
    EMPTY_CLUSTER,
    20,
  );

  expect(instances[0]).toMatchObject({ from: 20, isStartKnown: false, until: 50, end: "ended" });
});

test("agent that is handed over leaves one lane and enters the other", () => {
  const { instances } = instancesOf(
    eventsOf(
      [10, "a", started("x")],
      [40, "a", { kind: "agent_handed_over", name: "x", to: "b" }],
      [41, "b", started("x")],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(instances[0]).toMatchObject({ node: "a", until: 40, end: "moved" });
  expect(instances[1]?.cameFrom?.why).toBe("moved with its state");
});

test("late exit of a moved or removed agent adds no instance", () => {
  const exited: EventKind = {
    kind: "agent_exited",
    name: "x",
    reason: { kind: "stopped" },
    next: "stopping",
  };
  const { instances } = instancesOf(
    eventsOf(
      [10, "a", started("x")],
      [40, "b", started("x")],
      [45, "a", exited],
      [60, "a", { kind: "agent_removed", name: "x" }],
      [61, "b", exited],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(
    instances.map(({ node, from, until, endDescription }) => [node, from, until, endDescription]),
  ).toEqual([
    ["a", 10, 40, "moved to another computer"],
    ["b", 40, 60, "removed"],
  ]);
});

test("agents older than the first event come from the current state", () => {
  const { instances, cordons } = instancesOf(
    [],
    {
      agents: [
        { id: "x", node: "a", since: 5, phase: "running" },
        { id: "y", node: null, since: null, phase: null },
      ],
      nodes: [{ id: "b", scheduling: { cordoned: true, leaving: false, drain: null } }],
    },
    100,
  );

  expect(instances.map(({ agent, from }) => [agent, from])).toEqual([["x", 5]]);
  expect(cordons).toEqual([{ node: "b", from: 100, until: null, drain: false }]);
});

test("instances continue on a node that was wrongly declared down", () => {
  const { instances } = instancesOf(
    eventsOf(
      [10, "a", started("x")],
      [50, "b", { kind: "member_down", node: "a", cause: "silent" }],
    ),
    { agents: [{ id: "x", node: "a", since: 10, phase: "running" }], nodes: [] },
    0,
  );

  expect(instances).toHaveLength(1);
  expect(instances[0]).toMatchObject({ from: 10, until: null, end: "runs" });
});

test("both sides of a partition kept running, and a crashed node did not", () => {
  const down = (node: string): EventKind => ({ kind: "member_down", node, cause: "silent" });
  const up = (node: string): EventKind => ({ kind: "member_up", node });
  const restarted: EventKind = { kind: "node_started", version: "0.1.0" };

  const partitionEvents = eventsOf([10, "a", down("b")], [11, "b", down("a")], [50, "a", up("b")]);
  const crashEvents = eventsOf([10, "a", down("b")], [50, "b", restarted], [51, "a", up("b")]);

  expect(absencesOf(partitionEvents)).toEqual([
    { node: "b", from: 10, until: 50, isPartition: true },
    { node: "a", from: 11, until: null, isPartition: true },
  ]);
  expect(absencesOf(crashEvents)).toEqual([{ node: "b", from: 10, until: 50, isPartition: false }]);
});

test("drain follows a cordon, and uncordoning ends both", () => {
  const { cordons } = instancesOf(
    eventsOf(
      [10, "a", { kind: "node_cordoned", node: "b", cordoned: true }],
      [20, "a", { kind: "drain_requested", node: "b", until: 900 }],
      [30, "a", { kind: "node_cordoned", node: "b", cordoned: false }],
    ),
    EMPTY_CLUSTER,
    0,
  );

  expect(cordons).toEqual([
    { node: "b", from: 10, until: 20, drain: false },
    { node: "b", from: 20, until: 30, drain: true },
  ]);
});

test("bars of a row do not overlap, and hidden bars are counted", async () => {
  const instance = fc
    .record({ from: fc.nat(900), length: fc.nat(200), open: fc.boolean(), id: fc.uuid() })
    .map(({ from, length, open, id }): Instance => {
      const until = open ? null : from + length;
      const fixedFields = {
        agent: id,
        node: "a",
        restarts: [],
        end: "runs",
        endDescription: "",
      } as const;
      return { ...fixedFields, id, from, isStartKnown: true, until, restarts: [], cameFrom: null };
    });

  await fc.assert(
    fc.property(fc.array(instance), fc.integer({ min: 1, max: 6 }), (instances, maxRows) => {
      const lane = packLane("a", instances, 1_000, maxRows);

      expect(lane.bars.length + lane.hidden).toBe(instances.length);
      expect(lane.rows).toBeLessThanOrEqual(maxRows);
      for (let row = 0; row < lane.rows; row += 1) {
        const rowInstances = lane.bars.filter((bar) => bar.row === row).map((bar) => bar.instance);
        for (const [i, next] of rowInstances.slice(1).entries()) {
          expect(rowInstances[i]?.until ?? 1_001).toBeLessThanOrEqual(next.from);
        }
      }
    }),
  );
});

test("instances that moved take precedence when rows are scarce", () => {
  const uneventfulInstance = (id: string): Instance => ({
    id,
    agent: id,
    node: "a",
    from: 0,
    isStartKnown: true,
    until: null,
    restarts: [],
    end: "runs",
    endDescription: "",
    cameFrom: null,
  });
  const moved = {
    ...uneventfulInstance("z"),
    from: 500,
    cameFrom: { node: "b", at: 400, why: "" },
  };

  const lane = packLane("a", [uneventfulInstance("x"), uneventfulInstance("y"), moved], 1_000, 2);

  expect(lane.bars.map(({ instance }) => instance.id)).toEqual(["x", "z"]);
  expect(lane.hidden).toBe(1);
});

test("agents share a row only if rows are scarce", () => {
  const instances = ["shop", "bot", "shop"].map((agent, from): Instance => ({
    id: String(from),
    agent,
    node: "a",
    from,
    isStartKnown: true,
    until: from + 1,
    restarts: [],
    end: "ended",
    endDescription: "",
    cameFrom: null,
  }));
  const rows = (maxRows: number): number[] =>
    packLane("a", instances, 1_000, maxRows).bars.map(({ row }) => row);

  expect(rows(2)).toEqual([0, 1, 0]);
  expect(rows(1)).toEqual([0, 0, 0]);
});
