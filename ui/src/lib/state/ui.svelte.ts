// The open sheet. At most one is open.

import type { AgentSpec } from "$lib/ipc/bindings";

import type { Dropped } from "./files.svelte";
import type { ImportFile } from "./import";

export type Sheet = "palette" | "keys" | "create" | "notices" | null;
/** Templates of a first agent. */
export type FirstTemplate = "web" | "program";
/** Kinds of the form for a new agent. */
export type NewTemplate = FirstTemplate | "container" | "mcp";
/**
 * Existing agent that prefills the sheet `create`. With `edits`, the sheet edits that agent;
 * otherwise it starts a similar agent.
 */
export type AgentModel = { spec: AgentSpec; pin: string | null; edits: boolean };
/** Content of the sheet `create`. */
export type AddStep =
  | { kind: "choice" }
  | { kind: "form"; template: NewTemplate; dropped?: readonly Dropped[]; model?: AgentModel }
  | { kind: "stack"; text?: string }
  | { kind: "import"; file?: ImportFile };

let sheet = $state<Sheet>(null);
let step = $state.raw<AddStep>({ kind: "choice" });

export function openSheet(newSheet: Exclude<Sheet, null>): void {
  sheet = newSheet;
  step = { kind: "choice" };
}

export function openAdd(newStep: AddStep): void {
  sheet = "create";
  step = newStep;
}

export function openCreate(template: NewTemplate): void {
  openAdd({ kind: "form", template });
}

export function openModel(model: AgentModel): void {
  openAdd({ kind: "form", template: "program", model });
}

export function closeSheet(): void {
  sheet = null;
}

export function currentSheet(): Sheet {
  return sheet;
}

export function addStep(): AddStep {
  return step;
}
