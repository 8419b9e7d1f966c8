// Status and address of models.

import type { ModelRow } from "$lib/ipc/bindings";

import type { Tone } from "./agent";

/** Address at which programs on every computer reach the models; the port is that of the panel. */
export function modelsUrl(port = String(globalThis.coveyPort ?? location.port)): string {
  return `http://localhost${port === "" ? "" : `:${port}`}/v1`;
}

type Load = Pick<ModelRow, "node" | "in_flight" | "is_used_up">;

export function modelMark({ node, in_flight, is_used_up }: Load): { tone: Tone; label: string } {
  if (node === null) return { tone: "warn", label: "Offline" };
  if (is_used_up) return { tone: "warn", label: "Budget used up" };
  return in_flight > 0 ? { tone: "active", label: "Answering" } : { tone: "ok", label: "Ready" };
}
