// Stacks that Compose runs, and the progress and the reverse of their adoption.

import type { ImportPlan, ReleasePreview, StackOutcome } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { runCommand, tryCommand, tryCommandOn } from "./commands";
import { notify } from "./notices.svelte";

export const listFoundStacks = () => tryCommand("stack.list", {});
export const readStackProgress = () => tryCommand("stack.progress", {});
export const cancelCopy = (name: string) =>
  runCommand(`Cancelled the copy of ${name}`, "stack.cancel", { name });
export const previewAdoptions = (node: string, args: Args<"stack.preview_adoptions">) =>
  tryCommandOn(node, "stack.preview_adoptions", args);
export const adoptStacks = (node: string, plans: ImportPlan[]) =>
  tryCommandOn(node, "stack.adopt", { plans });
export const previewRelease = (names: readonly string[]) =>
  tryCommand("stack.preview_release", { names: [...names] });
export const releaseStacks = (previews: readonly ReleasePreview[], write_files: boolean) =>
  tryCommand("stack.release", {
    stacks: previews.map(({ name, diffs }) => ({ name, diffs })),
    write_files,
  });

/** Names the stacks that have succeeded, followed by `advice`, and gives the reason for each failure. */
export function notifyOutcomes(
  verb: "Adopted" | "Released",
  outcomes: readonly StackOutcome[],
  advice = "",
): void {
  const done = outcomes.filter(({ error }) => error === null).map(({ name }) => name);
  if (done.length > 0) notify("ok", `${verb} ${done.join(", ")}. ${advice}`.trimEnd());

  for (const { name, error } of outcomes) {
    if (error !== null) notify("bad", `${name}: ${error.replaceAll("`", "")}`);
  }
}
