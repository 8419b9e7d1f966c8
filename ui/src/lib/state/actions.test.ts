// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { COMMANDS } from "$lib/ipc/bindings";

import { ACTIONS, keyedActions } from "./actions";
import { conflicts } from "./keys";
import { paletteEntries } from "./palette";

test("no shortcut hides another", () => {
  expect(conflicts(keyedActions())).toEqual([]);
});

test("every action has a unique id and a unique title", () => {
  expect(new Set(ACTIONS.map((action) => action.id)).size).toBe(ACTIONS.length);
  expect(new Set(ACTIONS.map((action) => action.title)).size).toBe(ACTIONS.length);
});

/** Modules that send commands. */
const SOURCES = import.meta.glob<string>(["./*.ts", "!./*.test.ts", "!./offers.ts"], {
  query: "?raw",
  import: "default",
  eager: true,
});
/** Titles of read-only commands begin with these verbs. */
const READ_ONLY_TITLE = /^(Show|List|Read|Preview|Search|Trace|Explain|Compare) /;
/** Commands whose actions have other ids. */
const ALIASED_COMMANDS = [
  "agent.pack",
  "agent.update",
  "rebalance.start",
  "rebalance.steer",
  "exec.write",
  "exec.close",
];

test("palette reaches every command that the panel sends, and shows its command line", () => {
  const code = Object.values(SOURCES).join("\n");
  const sentCommands = COMMANDS.filter(
    ({ name, title }) => code.includes(`"${name}"`) && !READ_ONLY_TITLE.test(title),
  ).map(({ name }) => name);
  const lines = new Map(paletteEntries().map(({ id, line }) => [id, line]));

  expect(sentCommands.length).toBeGreaterThan(40);
  expect(
    sentCommands.filter((name) => !lines.get(name) && !ALIASED_COMMANDS.includes(name)),
  ).toEqual([]);
});
