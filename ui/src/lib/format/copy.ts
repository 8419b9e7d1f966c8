// States of the copies of models, and the choices for a new copy.

import type { ModelCopyView, ModelRow } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { bytes } from "./number";

type Progress = Pick<ModelCopyView, "state" | "done_bytes" | "total_bytes" | "reason">;

/** Returns `true` for a copy that continues without a person. */
export const isPending = ({ state }: Pick<Progress, "state">): boolean =>
  state !== "done" && state !== "failed";

export function copyMark(copy: Progress): { tone: Tone; label: string } {
  const amount = `${bytes(copy.done_bytes)} of ${bytes(copy.total_bytes)}`;
  const reason = copy.reason ?? "no reason is known";
  switch (copy.state) {
    case "queued":
      return { tone: "active", label: "Queued" };
    case "copying":
      return { tone: "active", label: copy.done_bytes < copy.total_bytes ? amount : "Checking" };
    case "waiting":
      return { tone: "warn", label: `Paused at ${amount}: ${reason}` };
    case "done":
      return { tone: "ok", label: "Copied" };
    case "failed":
      return { tone: "bad", label: `Failed: ${reason}` };
  }
}

/** Returns the computers that have each reachable model, by the name of the model. */
export function holdersOf(
  rows: readonly Pick<ModelRow, "model" | "node">[],
): ReadonlyMap<string, readonly string[]> {
  const holders = new Map<string, string[]>();
  for (const { model, node } of rows) {
    if (node !== null) holders.set(model, [...new Set([...(holders.get(model) ?? []), node])]);
  }
  return holders;
}
