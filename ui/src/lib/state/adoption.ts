// Stacks that Compose runs, and the progress and the reverse of their adoption.

import { runCommand, tryCommand } from "./commands";

export const listFoundStacks = () => tryCommand("stack.list", {});
export const readStackProgress = () => tryCommand("stack.progress", {});
export const cancelCopy = (name: string) =>
  runCommand(`Cancelled the copy of ${name}`, "stack.cancel", { name });
export const previewRelease = (name: string) => tryCommand("stack.preview_release", { name });
export const releaseStack = (name: string, write_files: boolean) =>
  tryCommand("stack.release", { name, write_files });
