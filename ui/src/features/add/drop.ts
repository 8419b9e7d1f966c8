// Choice of the form for files that were dropped on the window.

import { entryFile } from "$lib/format/program";
import { adminReason } from "$lib/state/actions";
import { notifyError } from "$lib/state/commands";
import type { Dropped } from "$lib/state/files.svelte";
import { identifyFile, importFileOf, isStackText, UNREADABLE_DROP } from "$lib/state/import";
import { notify } from "$lib/state/notices.svelte";
import { Place } from "$lib/state/place";
import { go } from "$lib/state/route.svelte";
import { closeSheet, openAdd } from "$lib/state/ui.svelte";

/** Names of the files in a folder that describe its services, in order of precedence. */
const SERVICE_FILES = [
  "compose.yaml",
  "compose.yml",
  "docker-compose.yaml",
  "docker-compose.yml",
  "Procfile",
];

/** Opens the plan of a file with services, the form of a workflow, or the form of an agent. */
export async function openDropped(items: readonly Dropped[]): Promise<void> {
  const [item] = items;
  if (item === undefined) return;
  const reason = adminReason();
  if (reason !== null) return notify("bad", reason);

  const place = new Place();
  const file = await importFileOf(item);
  if (file === undefined) return notify("bad", UNREADABLE_DROP);
  const identity = await identifyFile(file);
  if (!identity.ok) return notifyError(identity);
  if (!place.isCurrent()) return;

  const { format, names, uses_port } = identity.value;
  const serviceFile = SERVICE_FILES.find((name) => names?.includes(name));
  if (items.length === 1 && format === "workflow") {
    closeSheet();
    go({ page: "jobs", query: { do: "workflow", ...("path" in item ? item : {}) } });
    if ("file" in item)
      notify("ok", `Your browser hides where a dropped file is. Choose ${file.path} here instead.`);
  } else if (items.length === 1 && format === "compose" && file.text && isStackText(file.text)) {
    openAdd({ kind: "stack", text: file.text });
  } else if (items.length === 1 && format !== null) {
    openAdd({ kind: "import", file });
  } else if (items.length === 1 && serviceFile !== undefined) {
    openAdd({ kind: "import", file: { path: `${file.path}/${serviceFile}` } });
  } else {
    const isWeb =
      names === null ? uses_port || file.path.endsWith(".html") : await serves(file.path, names);
    if (!place.isCurrent()) return;
    openAdd({ kind: "form", template: isWeb ? "web" : "program", dropped: items });
  }
}

/** Returns `true` if a folder looks like a web service. */
async function serves(folder: string, names: readonly string[]): Promise<boolean> {
  const entry = entryFile(names);
  if (entry === undefined) return false;
  if (entry.endsWith(".html")) return true;
  const identity = await identifyFile({ path: `${folder}/${entry}` });
  return identity.ok && identity.value.uses_port;
}
