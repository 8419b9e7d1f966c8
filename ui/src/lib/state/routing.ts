// Changes of the settings that choose the server of a model.

import { changeFor } from "$lib/format/setting";
import type { ServerPriority, SettingsView } from "$lib/ipc/bindings";

import { type Result, tryCommand } from "./commands";

/** New values of settings, by key, computed from their current values. */
type Edits = Record<string, (current: string) => string>;

/** Edits settings of the cluster in one step. Fails if a setting has changed since `view`. */
function applyEdits(view: SettingsView, edits: Edits): Promise<Result<unknown>> {
  const changes = Object.entries(edits).map(([key, change]) => {
    const value = change(view.settings.find((setting) => setting.key === key)?.value ?? "");
    return changeFor(key, "cluster", value === "" ? null : value);
  });
  return tryCommand("setting.change", { changes, queue: false, expected: view.version });
}

async function edit(edits: Edits): Promise<Result<unknown>> {
  const list = await tryCommand("setting.list", {});
  return list.ok ? applyEdits(list.value, edits) : list;
}

const entries = (text: string, separator: string) =>
  text
    .split(separator)
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");

/** Returns the entry of a list that selects `server` with others: a prefix, or its replicas. */
function sharedEntry(list: string, server: string): string | undefined {
  const parent = /^(.+)\.\d+$/u.exec(server)?.[1];
  const isPrefix = (entry: string) => entry.endsWith("*") && server.startsWith(entry.slice(0, -1));
  return entries(list, ",").find((entry) => entry === parent || isPrefix(entry));
}

/** Settings that would override each priority. A fallback precedes a first choice. */
const OVERRIDING_KEYS: Record<ServerPriority, readonly string[]> = {
  fallback: [],
  preferred: ["models.fallback"],
  normal: ["models.fallback", "models.prefer"],
  separate: ["models.fallback", "models.prefer"],
};

/** Sets the priority of a model server or a hosted API. Returns the error message, or null. */
export async function setPriority(
  server: string,
  priority: ServerPriority,
): Promise<string | null> {
  const list = await tryCommand("setting.list", {});
  if (!list.ok) return list.text;
  for (const { key, title, value } of list.value.settings) {
    const entry = OVERRIDING_KEYS[priority].includes(key) ? sharedEntry(value, server) : undefined;
    if (entry !== undefined)
      return `Nothing was changed: “${entry}” in the setting “${title}” includes ${server}. Edit that entry in Settings.`;
  }
  const listIf = (listed: ServerPriority) => (current: string) =>
    [
      ...entries(current, ",").filter((name) => name !== server),
      ...(priority === listed ? [server] : []),
    ].join(", ");
  const edits = { "models.prefer": listIf("preferred"), "models.fallback": listIf("fallback") };
  const result = await applyEdits(list.value, edits);
  return result.ok ? null : result.text;
}

const aliasesWithout = (current: string, name: string) =>
  entries(current, ";").filter((entry) => entry.split("=")[0]?.trim() !== name);

/** Lets `name` stand for `models`. */
export const setAlias = (name: string, models: readonly string[]): Promise<Result<unknown>> =>
  edit({
    "models.aliases": (current) =>
      [...aliasesWithout(current, name), `${name} = ${models.join(", ")}`].join("; "),
  });

export const removeAlias = (name: string): Promise<Result<unknown>> =>
  edit({ "models.aliases": (current) => aliasesWithout(current, name).join("; ") });
