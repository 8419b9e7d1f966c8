import { expect, test } from "vitest";

import type { EventKind, EventView, Sentence } from "$lib/ipc/bindings";

import { eventCategory, eventLabel, eventSentence, eventTone, mentions } from "./event";
import { sentenceText } from "./sentence";
import { formatDateTime } from "./time";

test("sentence shows nodes by name and times in the viewer's zone", () => {
  const sentence: Sentence = [{ node: "n1" }, " ends ", { session: 7 }, " at ", { time: 5 }];

  expect(sentenceText(sentence, () => "attic", String)).toBe(
    `attic ends 7 at ${formatDateTime(5)}`,
  );
});

test("sentence is followed by its repeats, or by the body of an application event", () => {
  const started = event({ kind: "agent_started", name: "web" }, ["web runs"]);
  const paidSentence = (body: Record<string, unknown>) =>
    eventSentence(event({ kind: "reported", type: "shop.paid", body }, ["shop.paid"]));

  expect(eventSentence({ ...started, repeats: "9 times" })).toEqual(["web runs", " (9 times)"]);
  expect(paidSentence({ total: 3, is_paid: true, items: ["tea", { cups: 2 }] })).toEqual([
    "shop.paid",
    " (total: 3, is paid: yes, items: (tea, (cups: 2)))",
  ]);
  expect(paidSentence({})).toEqual(["shop.paid"]);
});

test("event concerns its origin and the nodes and agents of its sentence", () => {
  const sentence = [{ agent: "web" }, " moved from ", { node: "n1" }, " to ", { node: "n2" }];

  const moved = event({ kind: "agent_handed_over", name: "web", to: "n2" }, sentence);

  expect(mentions(moved)).toEqual({ nodes: ["n1", "n2"], agents: ["web"] });
});

test.each(["agent_cloned", "constructor"])("kind %s of a later version is neutral", (kind) => {
  const unknownEvent = event({ kind } as EventKind, ["text of the node"]);

  expect(eventLabel(unknownEvent)).toBe(kind.replace("_", " "));
  expect([eventCategory(unknownEvent), eventTone(unknownEvent)]).toEqual(["Computers", "idle"]);
  expect(mentions(unknownEvent)).toEqual({ nodes: ["n1"], agents: [] });
});

function event(payload: EventKind, sentence: Sentence): EventView {
  const stamp = { wall: 0, counter: 0, node: "n1" };
  return { origin: "n1", seq: 1, stamp, actor: null, payload, sentence };
}
