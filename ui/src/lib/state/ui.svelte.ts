// The open sheet. At most one is open.

import type { AgentSpec } from "$lib/ipc/bindings";

export type Sheet = "palette" | "keys" | "create" | "notices" | null;
/** Templates of a first agent, with which the sheet `create` can open. */
export type FirstTemplate = "web" | "program";
/**
 * Existing agent that prefills the sheet `create`. With `edits`, the sheet edits that agent;
 * otherwise it starts a similar agent.
 */
export type AgentModel = { spec: AgentSpec; pin: string | null; edits: boolean };

let sheet = $state<Sheet>(null);
let template = $state<FirstTemplate>("web");
let model = $state.raw<AgentModel>();

export function openSheet(newSheet: Exclude<Sheet, null>): void {
  sheet = newSheet;
  template = "web";
  model = undefined;
}

export function openCreate(initialTemplate: FirstTemplate): void {
  openSheet("create");
  template = initialTemplate;
}

export function openModel(newModel: AgentModel): void {
  openSheet("create");
  model = newModel;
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
