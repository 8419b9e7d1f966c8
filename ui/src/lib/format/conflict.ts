// Formatting of a conflict between two claims on one name.

import type { EventKind } from "$lib/ipc/bindings";

export type ClaimLost = Extract<EventKind, { kind: "claim_lost" }>;

type ClaimFields = Record<string, string | string[]>;

/** Compares two claims: a line for each field that either has. */
export function compareClaims(
  kept: ClaimFields,
  dropped: ClaimFields,
): { field: string; kept: string; dropped: string }[] {
  const fields = [...new Set([...Object.keys(kept), ...Object.keys(dropped)])].sort();
  return fields.map((field) => ({
    field,
    kept: format(kept[field]),
    dropped: format(dropped[field]),
  }));
}

function format(value: string | string[] | undefined): string {
  if (value === undefined) return "–";
  return typeof value === "string" ? value : value.join(", ");
}
