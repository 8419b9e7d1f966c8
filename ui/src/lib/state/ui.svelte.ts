// The open sheet. At most one is open.

import type { AgentSpec } from "$lib/ipc/bindings";

export type Sheet = "palette" | "keys" | "create" | "notices" | null;
/** Templates of a first agent, with which the sheet `create` can open. */
export type FirstTemplate = "web" | "program";
/** Agent with which the sheet `create` can open: to edit it, or to start another like it. */
export type AgentModel = { spec: AgentSpec; pin: string | null; edits: boolean };

let sheet = $state<Sheet>(null);
let template = $state<FirstTemplate>("web");
let model = $state.raw<AgentModel>();

export function openSheet(which: Exclude<Sheet, null>): void {
  sheet = which;
  template = "web";
  model = undefined;
}

export function openCreate(first: FirstTemplate): void {
  openSheet("create");
  template = first;
}

export function openModel(of: AgentModel): void {
  openSheet("create");
  model = of;
}

export function closeSheet(): void {
  sheet = null;
}

export function currentSheet(): Sheet {
  return sheet;
}

export function firstTemplate(): FirstTemplate {
  return template;
}

export function agentModel(): AgentModel | undefined {
  return model;
}
