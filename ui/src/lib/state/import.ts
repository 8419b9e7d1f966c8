// Recognition of dropped files, and the import of compose files, Procfiles and MCP files, and the export of the cluster.

import type { Args } from "$lib/ipc/protocol";

import { tryCommand, tryCommandOn } from "./commands";
import type { Dropped } from "./files.svelte";
import { notify } from "./notices.svelte";
import { saveFile } from "./save";

/** Path of a file, or the name and text of a file whose folder is unknown. */
export type ImportFile = {
  path: string;
  text?: string;
  /** Computer that reads the file, and becomes the home of its stack; default: this one. */
  node?: string | undefined;
  /** Project of Compose that is adopted with this file. */
  stack?: string;
  /** Pasted or edited text of a stack, which is planned in place of a file. */
  edit?: Args<"stack.plan">;
};

/** Maximum size of a text that is sent; with its escapes, the text fits into a request. */
const MAX_TEXT_SIZE = 262_144;

export const UNREADABLE_DROP =
  "You can't drop a folder in a browser. Choose the folder with the button instead.";

export const identifyFile = (file: ImportFile) => tryCommand("import.identify", file);
export const planImport = (node: string | undefined, args: Args<"import.plan">) =>
  tryCommandOn(node, "import.plan", args);
export const startImport = (node: string | undefined, args: Args<"import.start">) =>
  tryCommandOn(node, "import.start", args);

/** Saves all agents and schedules as a compose file, and names what the file lacks. */
export async function exportCluster(): Promise<void> {
  const result = await tryCommand("cluster.export", {});
  if (!result.ok) {
    notify("bad", result.text);
    return;
  }
  saveFile("cluster.yaml", result.value.text, "application/yaml");
  if (result.value.warnings.length > 0) notify("bad", result.value.warnings.join(" "));
  if (result.value.omissions.length > 0) notify("ok", result.value.omissions.join(" "));
}

/** Returns a dropped item as the node takes it; undefined for a folder in a browser. */
export async function importFileOf(item: Dropped): Promise<ImportFile | undefined> {
  if ("path" in item) return { path: item.path };
  const { file } = item;
  try {
    return { path: file.name, text: file.size > MAX_TEXT_SIZE ? "" : await file.text() };
  } catch {
    return undefined;
  }
}

/** Returns `true` for the text of a compose file with services, which needs a name. */
export const isStackText = (text: string): boolean => /^services:/mu.test(text);

/** Returns the last part of a path. */
export const fileName = (path: string): string =>
  path.split(/[/\\]/).findLast((part) => part !== "") ?? path;
