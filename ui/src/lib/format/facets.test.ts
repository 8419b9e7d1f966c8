import { expect, test } from "vitest";

import type { EventRecord, EventKind } from "$lib/ipc/bindings";

import { eventTone } from "./event";
import { histogram, kindFacets, severityOf } from "./facets";

test("facets count kinds and types, the most frequent first", () => {
  const record = event(1, reported("shop.order"));
  const events = [event(2, { kind: "agent_start_requested", name: "a" }), record, record];

  expect(kindFacets(events)).toEqual([
    { key: "shop.order", label: "shop.order", count: 2 },
    { key: "agent_start_requested", label: "agent start requested", count: 1 },
  ]);
});

test("loss of a node is more severe than a start", () => {
  const down = event(1, { kind: "member_down", node: "a", cause: "silent" });

  expect(severityOf(eventTone(down))).toBe("error");
  expect(severityOf(eventTone(event(1, { kind: "agent_started", name: "a" })))).toBe("info");
});

test("histogram counts the events of its time axis, including the last", () => {
  const events = [5, 10, 11, 55, 109, 110].map((wall) => event(wall, reported("a.b")));

  const bars = histogram(events, 10, [10, 110]);

  expect(bars.map((bar) => bar.count)).toEqual([2, 0, 0, 0, 1, 0, 0, 0, 0, 2]);
});

function reported(type: string): Extract<EventKind, { kind: "reported" }> {
  return { kind: "reported", type, body: {} };
}

function event(wall: number, payload: EventKind): EventRecord {
  return { origin: "n1", seq: 1, stamp: { wall, counter: 0, node: "n1" }, actor: null, payload };
}
