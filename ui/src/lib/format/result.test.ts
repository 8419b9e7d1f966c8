import { expect, test } from "vitest";

import type { EventRecord } from "$lib/ipc/bindings";

import { resultOf } from "./result";

let seq = 0;
const event = (payload: object, origin = "00a1") =>
  ({
    origin,
    seq: (seq += 1),
    stamp: { wall: seq },
    actor: null,
    payload,
  }) as unknown as EventRecord;

test("result of an action is the first outcome of its subject", () => {
  const start = event({ kind: "agent_start_requested", name: "web" });
  const unrelatedEvent = event({ kind: "agent_started", name: "db" });
  const started = event({ kind: "agent_started", name: "web", names: ["db", "web"] });
  const drain = event({ kind: "drain_requested", node: "00a2" });
  const drained = event({ kind: "drained", moved: 3 }, "00a2");
  const events = [start, unrelatedEvent, started, drain, drained];

  expect(resultOf(start, events)).toBe(started);
  expect(resultOf(drain, events)).toBe(drained);
  expect(resultOf(unrelatedEvent, events)).toBeUndefined();
});

test("action that was superseded has no result", () => {
  const stop = event({ kind: "agent_stop_requested", name: "web" });
  const start = event({ kind: "agent_start_requested", name: "web" });
  const exited = event({ kind: "agent_exited", name: "web" });

  expect(resultOf(stop, [stop, start, exited])).toBeUndefined();
});
