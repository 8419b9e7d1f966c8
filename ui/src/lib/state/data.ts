// Queries and actions for the snapshots of agents' data folders and states.

import type {
  DataHistory,
  LeftoverView,
  ListLeftovers,
  UnattendedTarget,
  UnprotectedLocation,
} from "$lib/ipc/bindings";
import { pluralize } from "$lib/format/number";

import { tryCommand, runCommand, type Result } from "./commands";
import { pathLabel } from "./dataPaths";
import { notify } from "./notices.svelte";
import { changing, starting } from "./outcome";
import { repeat } from "./repeat";

/** Polling interval. Each poll asks every member, and snapshots are ten seconds apart. */
const POLL_MS = 3_000;
/** Polling interval for leftovers, for which the members count files on their disks. */
const LEFTOVER_POLL_MS = 10_000;

/** Polls the history of an agent. Returns a function that stops polling. */
export const followHistory = (name: string, onResult: (result: Result<DataHistory>) => void) =>
  repeat(POLL_MS, () => tryCommand("data.history", { name }), onResult);

/** Polls the agents that have data. Returns a function that stops polling. */
export const followData = (onResult: (result: Result<DataHistory[]>) => void) =>
  repeat(POLL_MS, () => tryCommand("data.list", {}), onResult);

export const readFiles = (name: string, snapshot: string, path: string) =>
  tryCommand("data.files", { name, snapshot, path });
export const readChanges = (name: string, from: string, to: string) =>
  tryCommand("data.diff", { name, from, to });

/** Reads a preview of the state in a snapshot; by default of the current state. */
export const readState = (name: string, snapshot?: string) =>
  tryCommand("agent.state", { name, ...(snapshot === undefined ? {} : { snapshot }) });

/** Restores a snapshot, or one path of it. `timeText` is the snapshot's time for the notice. */
export function restore(name: string, snapshot: string, timeText: string, path?: string) {
  const target = path === undefined ? name : pathLabel(name, path);
  const change = changing(name, `Restoring ${target}`, `${target} restored as of ${timeText}`);
  const args = { name, snapshot, ...(path === undefined ? {} : { path }) };
  return runCommand(change, "data.restore", args);
}

/** Restores a whole snapshot, and gives up the changes that no snapshot has. */
export function restoreOverUnsaved(name: string, snapshot: string, timeText: string) {
  const change = changing(name, `Restoring ${name}`, `${name} restored as of ${timeText}`);
  return runCommand(change, "data.restore", { name, snapshot, discard_unsaved: true });
}

export const discard = (name: string, id: string) =>
  runCommand("Snapshot discarded", "data.discard", { name, id });

export const readEdits = (name: string) => tryCommand("data.edits", { name });
export const sendEdits = (name: string) =>
  runCommand(
    changing(name, "Sending the edited files", `Sent the edited files to ${name}`),
    "data.send",
    { name },
  );

export const acceptLoss = (name: string) =>
  runCommand(starting(name), "data.accept_loss", { name });

export const setUnattended = (target: UnattendedTarget, on: boolean): Promise<boolean> =>
  runCommand(
    `Turned ${on ? "on" : "off"} continuing without asking`,
    "data.set_unattended",
    { target, on },
    () => setUnattended(target, !on),
  );

/**
 * Shows a notice and returns null on success. Returns the error message for the dialog otherwise.
 */
function reportResult<T>(result: Result<T>, format: (value: T) => string): string | null {
  if (!result.ok) return result.text;
  notify("ok", format(result.value));
  return null;
}

export async function download(name: string, snapshot: string, path: string, folder: string) {
  const args = { name, snapshot, folder, ...(path === "" ? {} : { path }) };
  const result = await tryCommand("data.get", args);
  if (result.ok && result.value.left_out.total > 0) {
    const { paths, total } = result.value.left_out;
    const omittedText = `${pluralize(total, "damaged file")}: ${paths.slice(0, 5).join(", ")}`;
    return `Saved in ${result.value.folder}, except for ${omittedText}.`;
  }
  return reportResult(result, (saved) => `Saved in ${saved.folder}${without(saved.unprotected)}`);
}

export const putFolder = async (name: string, folder: string) =>
  reportResult(
    await tryCommand("data.put", { name, folder }),
    ({ files }) => `${pluralize(files, "file")} put into ${name}`,
  );

export const putState = async (name: string, folder: string) =>
  reportResult(await tryCommand("data.put", { name, folder }), () => `${name} has that state now`);

const without = (places: UnprotectedLocation[]) =>
  places.length === 0 ? "" : `, without ${places.map(({ name }) => name).join(", ")}`;

/** Polls leftovers; a role that may not list them gets none. Returns a function that stops polling. */
export const followLeftovers = (filter: ListLeftovers, onList: (list: LeftoverView[]) => void) =>
  repeat(
    LEFTOVER_POLL_MS,
    () => tryCommand("leftover.list", filter),
    (result) => onList(result.ok ? result.value : []),
  );

export const downloadLeftover = async (id: string, folder: string) =>
  reportResult(await tryCommand("leftover.get", { id, folder }), () => `Saved in ${folder}`);

export const removeLeftover = (id: string) =>
  runCommand("Files deleted", "leftover.remove", { id });
