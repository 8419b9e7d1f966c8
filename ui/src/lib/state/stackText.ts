// Commands about the compose text of a stack.

import type { FileDiff } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { runCommand, tryCommand, tryCommandOn } from "./commands";

export const readStackText = (name: string) => tryCommand("stack.text", { name });
export const planStack = (node: string | undefined, args: Args<"stack.plan">) =>
  tryCommandOn(node, "stack.plan", args);
export const applyStack = (node: string | undefined, args: Args<"stack.apply">) =>
  tryCommandOn(node, "stack.apply", args);
export const compareStackFile = (name: string) => tryCommand("stack.compare_file", { name });
export const compareStackVersions = (name: string, from: number, to: number) =>
  tryCommand("stack.compare_versions", { name, from, to });

/** Overwrites the files of a stack, unless they have changed since the user has `seen` them. */
export const saveStackFile = (name: string, seen: FileDiff[]): Promise<boolean> =>
  runCommand(`Saved ${name} to its files`, "stack.save_file", { name, seen });
