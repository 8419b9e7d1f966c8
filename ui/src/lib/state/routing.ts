// Changes of the settings that choose the server of a model.

import { changeFor } from "$lib/format/setting";
import type { ServerPriority } from "$lib/ipc/bindings";

import { type Result, tryCommand } from "./commands";

/** New values of settings, by key, computed from their current values. */
type Edits = Record<string, (current: string) => string>;

/** Edits settings of the cluster in one step. Fails if a setting changes concurrently. */
async function edit(edits: Edits): Promise<Result<unknown>> {
  const list = await tryCommand("setting.list", {});
  if (!list.ok) return list;
  const changes = Object.entries(edits).map(([key, change]) => {
    const value = change(list.value.settings.find((setting) => setting.key === key)?.value ?? "");
    return changeFor(key, "cluster", value === "" ? null : value);
  });
  return tryCommand("setting.change", { changes, queue: false, expected: list.value.version });
}

const entries = (text: string, separator: string) =>
  text
    .split(separator)
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");

/** Sets the priority of a model server or a hosted API. */
export function setPriority(server: string, priority: ServerPriority): Promise<Result<unknown>> {
  const listIf = (listed: ServerPriority) => (current: string) =>
    [
      ...entries(current, ",").filter((name) => name !== server),
      ...(priority === listed ? [server] : []),
    ].join(", ");
  return edit({ "models.prefer": listIf("preferred"), "models.fallback": listIf("fallback") });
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
