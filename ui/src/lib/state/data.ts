// Queries and actions for the snapshots of agents' data folders.

import type { DataHistory } from "$lib/ipc/bindings";
import { counted } from "$lib/format/number";

import { ask, runCommand, type Result } from "./commands";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

/** Polling interval. Each poll asks every member, and snapshots are ten seconds apart. */
const POLL_MS = 3_000;

/** Polls the history of an agent. Returns a function that stops polling. */
export const followHistory = (name: string, take: (read: Result<DataHistory>) => void) =>
  repeat(POLL_MS, () => ask("data.history", { name }), take);

/** Polls the agents that have data. Returns a function that stops polling. */
export const followData = (take: (read: Result<DataHistory[]>) => void) =>
  repeat(POLL_MS, () => ask("data.list", {}), take);

export const readFiles = (name: string, snapshot: string, path: string) =>
  ask("data.files", { name, snapshot, path });
export const readChanges = (name: string, from: string, to: string) =>
  ask("data.diff", { name, from, to });

/** Restores a snapshot, or one path of it. `when` is its formatted time. */
export function restore(name: string, snapshot: string, when: string, path?: string) {
  const what = path ?? name;
  notify("ok", `Restoring ${what}…`);
  const args = { name, snapshot, ...(path === undefined ? {} : { path }) };
  return runCommand(`${what} restored as of ${when}`, "data.restore", args);
}

export const discard = (name: string, id: string) =>
  runCommand("Snapshot discarded", "data.discard", { name, id });

/** Resolves a conflict by continuing with the other side. */
export async function useConflict(name: string, id: string, when: string): Promise<boolean> {
  return (
    (await restore(name, id, when)) && runCommand("Conflict decided", "data.discard", { name, id })
  );
}

export const acceptLoss = (name: string) =>
  runCommand(`Starting ${name}…`, "data.accept_loss", { name });

/** Shows a notice on success. Returns the error message, which the dialog shows. */
function confirmed<T>(result: Result<T>, format: (value: T) => string): string | null {
  if (!result.ok) return result.text;
  notify("ok", format(result.value));
  return null;
}

export async function download(name: string, snapshot: string, path: string, folder: string) {
  const args = { name, snapshot, folder, ...(path === "" ? {} : { path }) };
  const result = await ask("data.get", args);
  if (result.ok && result.value.left_out.total > 0) {
    const { paths, total } = result.value.left_out;
    const lacking = `${counted(total, "damaged file")}: ${paths.slice(0, 5).join(", ")}`;
    return `Saved in ${result.value.folder}, except for ${lacking}.`;
  }
  return confirmed(result, ({ folder }) => `Saved in ${folder}`);
}

export const putFolder = async (name: string, folder: string) =>
  confirmed(
    await ask("data.put", { name, folder }),
    ({ files }) => `${counted(files, "file")} put into ${name}`,
  );

export const exportData = async (name: string, folder: string) =>
  confirmed(await ask("data.export", { name, folder }), ({ folder }) => `Exported to ${folder}`);

export const importData = async (folder: string) =>
  confirmed(await ask("data.import", { folder }), (agents) => {
    const secrets = [...new Set(agents.flatMap(({ missing_secrets }) => missing_secrets))];
    const imported = `Imported ${agents.map(({ name }) => name).join(", ")}`;
    return secrets.length === 0 ? imported : `${imported}. Set the secrets ${secrets.join(", ")}.`;
  });
