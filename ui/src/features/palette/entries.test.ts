// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { type PaletteEntry, paletteEntries } from "$lib/state/palette";
import type { Verb } from "$lib/state/verbs";

import { search } from "./entries";

function entry(title: string, overrides: Partial<PaletteEntry> = {}): PaletteEntry {
  return {
    id: title,
    kind: "action",
    title,
    note: "",
    keywords: "",
    run: () => undefined,
    ...overrides,
  };
}

const stop: Verb = {
  id: "agent.stop",
  label: "Stop",
  keywords: ["stop", "halt"],
  on: "agent",
  act: (name) => ({ effect: `Stops ${name}.`, run: () => undefined }),
};

const searchWithStop = (query: string, entries: readonly PaletteEntry[]) =>
  search(query, entries, [stop]);
const titles = (query: string, entries: readonly PaletteEntry[]) =>
  searchWithStop(query, entries).map(({ title }) => title);

test("disabled actions come last while the query is empty", () => {
  const entries = [
    entry("Pause", { reason: "Nothing runs." }),
    entry("Nodes"),
    entry("Pause a moment"),
  ];

  expect(titles("", entries)).toEqual(["Nodes", "Pause a moment", "Pause"]);
  expect(titles(">", entries)).toEqual(["Nodes", "Pause a moment", "Pause"]);
  expect(titles("pause", entries)).toEqual(["Pause", "Pause a moment"]);
});

test("verb of several words finds its objects", () => {
  const verbs = [{ ...stop, label: "Move agents off", on: "node" as const }];
  const entries = [entry("studio", { kind: "node" }), entry("attic", { kind: "node" })];

  const results = search("move agents off stu", entries, verbs);

  expect(results.map(({ title }) => title)).toEqual(["Move agents off studio"]);
});

test("verb finds the objects that it acts on, with the consequence and the command line", () => {
  const entries = [
    entry("Stop an agent…", { next: "stop " }),
    entry("greeter", { kind: "agent" }),
    entry("planner-3", { kind: "agent" }),
    entry("studio", { kind: "node" }),
  ];

  expect(titles("stop", entries)).toEqual(["Stop an agent…"]);
  expect(titles("stop ", entries)).toEqual(["Stop greeter", "Stop planner-3"]);
  expect(titles("halt gre", entries)).toEqual(["Stop greeter"]);
  expect(searchWithStop("stop plan", entries)[0]).toMatchObject({
    effect: "Stops planner-3.",
    line: "covey stop planner-3",
  });
});

test("verb with a destination finds the agent and the computer", () => {
  const run = () => undefined;
  const move: Verb = {
    ...{ ...stop, id: "agent.move", label: "Move", keywords: ["move"] },
    actTo: (name, node) => ({ effect: `${name} runs on ${node}.`, run }),
  };
  const entries = [
    entry("hello", { kind: "agent" }),
    entry("attic", { kind: "node", object: "00a2" }),
    entry("studio", { kind: "node" }),
  ];

  expect(search("move hel to att", entries, [move])).toMatchObject([
    { title: "Move hello to attic", effect: "hello runs on 00a2.", line: "covey move hello attic" },
  ]);
  expect(search("move hello to", entries, [move])).toHaveLength(2);
});

test.each([
  ["secret", "secret.set"],
  ["import compose", "form.import"],
  ["run job", "map.start"],
  ["add schedule", "schedule.add"],
  ["hosted", "form.hosted"],
  ["share ollama", "form.share"],
])("%s finds %s first", (query, id) => {
  expect(search(query, paletteEntries(), [])[0]?.id).toBe(id);
});
