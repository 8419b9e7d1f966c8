import { expect, test } from "vitest";

import type { EventView } from "$lib/ipc/bindings";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { EventHistory } from "./history.svelte";

const event = (seq: number): EventView => ({
  origin: "a",
  seq,
  stamp: { wall: seq, counter: 0, node: "a" },
  actor: null,
  sentence: [],
  payload: { kind: "agent_started", name: "greeter" },
});

test("node that was restarted shows its stored events, and how long they are kept", async () => {
  const fake = new FakeBackend();
  fake.answer = (name) =>
    name === "event.query"
      ? { events: [event(2), event(1)], next: null }
      : { max_age_ms: 30 * 86_400_000, max_bytes: 2 ** 30 };
  useBackend(fake);
  const history = new EventHistory();
  const live = [event(3)];

  await history.loadInitial(live);
  await history.loadInitial(live);

  expect(history.withOlder(live).map(({ seq }) => seq)).toEqual([1, 2, 3]);
  expect(history.hasOlder).toBe(false);
  expect(history.retentionText).toBe("Events are kept for 30 d, at most 1.0 GiB.");
  expect(fake.calls.map(({ name }) => name)).toEqual(["event.query", "event.statistics"]);
});

test("late response for an earlier correlation does not replace the selected one", async () => {
  const resolvers = new Map<unknown, (reply: unknown) => void>();
  const fake = new FakeBackend();
  fake.answer = (_, args) =>
    new Promise((resolve) => {
      resolvers.set((args as { correlation: string }).correlation, resolve);
    });
  useBackend(fake);
  const history = new EventHistory();

  const traces = [history.trace("slow"), history.trace("fast")];
  resolvers.get("fast")!({ events: [event(2)] });
  resolvers.get("slow")!({ events: [event(1)] });
  await Promise.all(traces);

  expect(history.withTraced([]).map(({ seq }) => seq)).toEqual([2]);
});
