// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { COMMANDS } from "$lib/ipc/bindings";

import { ACTIONS, adminReason, keyedActions } from "./actions";
import { OFFERS, STEPS, WITHOUT_SCREEN } from "./offers";
import { paletteEntries } from "./palette";

test("no shortcut hides another", () => {
  const shortcuts = keyedActions().map(({ keys }) => `${keys} `);
  const isHidden = (keys: string, index: number) =>
    shortcuts.some((other, otherIndex) => otherIndex !== index && keys.startsWith(other));

  expect(shortcuts.filter(isHidden)).toEqual([]);
});

test("every action has a unique id and a unique title", () => {
  expect(new Set(ACTIONS.map((action) => action.id)).size).toBe(ACTIONS.length);
  expect(new Set(ACTIONS.map((action) => action.title)).size).toBe(ACTIONS.length);
});

test("before the node has answered, a disabled action does not blame the role", () => {
  expect(adminReason()).toBe("Still connecting to Covey.");
});

/** Modules that send commands. */
const SOURCES = import.meta.glob<string>(["./*.ts", "!./*.test.ts", "!./offers.ts"], {
  query: "?raw",
  import: "default",
  eager: true,
});
/** Titles of read-only commands begin with these verbs. */
const READ_ONLY_TITLE = /^(Show|List|Read|Preview|Search|Trace|Explain|Compare) /;

test("palette reaches every command that the panel sends, and shows its command line", () => {
  const code = Object.values(SOURCES).join("\n");
  const sentCommands = COMMANDS.filter(
    ({ name, title }) => code.includes(`"${name}"`) && !READ_ONLY_TITLE.test(title),
  ).map(({ name }) => name);
  const lines = new Map(paletteEntries().map(({ id, line }) => [id, line]));

  expect(sentCommands.length).toBeGreaterThan(40);
  expect(sentCommands.filter((name) => !lines.get(name) && !STEPS.includes(name))).toEqual([]);
});

test("palette has one entry for each change with a screen", () => {
  const ids = paletteEntries().map(({ id }) => id);

  for (const { name } of COMMANDS.filter(({ tier }) => tier !== "read")) {
    const count = WITHOUT_SCREEN.includes(name) || STEPS.includes(name) ? 0 : 1;
    expect(
      ids.filter((id) => id === name),
      `place of ${name} in offers.ts`,
    ).toHaveLength(count);
  }
});

test("command leads to the page of its subject, unless it has a place of its own", () => {
  const routeOf = (command: string) => OFFERS.find(({ name }) => name === command)?.route;

  expect(routeOf("backup.now")).toEqual({ page: "backup" });
  expect(routeOf("backup.forget")).toEqual({ page: "backup", query: { do: "browse" } });
});
