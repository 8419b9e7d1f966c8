import { expect, test } from "vitest";

import type { EventView } from "$lib/ipc/bindings";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { Past } from "./past.svelte";

const event = (seq: number): EventView => ({
  origin: "a",
  seq,
  stamp: { wall: seq, counter: 0, node: "a" },
  actor: null,
  sentence: [],
  payload: { kind: "agent_started", name: `worker.${seq}` },
});

const cursorOf = (args: unknown) => (args as { before?: string }).before;

/** Replies as a node with events 1 to 5, in pages of two. */
function replyWithPage(_: string, args: unknown): unknown {
  const before = cursorOf(args);
  const last = before === undefined ? 5 : Number(before.split("/")[1]) - 1;
  const events = [last, last - 1].filter((seq) => seq > 0).map(event);
  return { events, next: last > 2 ? `a/${last - 1}` : null };
}

test("older pages are loaded up to the first event, the requested time, or the page limit", async () => {
  const fake = new FakeBackend();
  fake.answer = replyWithPage;
  useBackend(fake);
  const past = new Past(["agent_started"]);
  const seqs = () => past.events.map(({ seq }) => seq);

  await past.load(0, 8);
  expect(seqs()).toEqual([1, 2, 3, 4, 5]);
  expect(past.isTruncated).toBe(false);
  expect(fake.calls.map(({ args }) => cursorOf(args))).toEqual([undefined, "a/4", "a/2"]);

  await past.load(4, 8);
  expect(seqs()).toEqual([2, 3, 4, 5]);

  await past.load(0, 2);
  expect(seqs()).toEqual([2, 3, 4, 5]);
  expect(past.isTruncated).toBe(true);
  expect(past.fault).toBeUndefined();
});
