// Warns when an agent starts again without the latest edits of its files.

import { backend } from "$lib/ipc/client";

import { notify } from "./notices.svelte";

/** Number of files that the notice lists by name. */
const MAX_LISTED = 3;

export async function warnOfUnsentEdits(name: string): Promise<void> {
  // This is only a hint, and a paired phone may not be allowed to ask.
  const edits = await backend()
    .call("agent.unsent_edits", { name })
    .catch(() => null);
  if (!edits) return;

  const { files, folder, command } = edits;
  const others = files.length > MAX_LISTED ? ` and ${files.length - MAX_LISTED} more` : "";
  const changes = files.slice(0, MAX_LISTED).join(", ") + others;
  notify(
    "warn",
    `${name} doesn't have your changes to ${changes}. To send them, run this in ${folder}: ${command}`,
  );
}
