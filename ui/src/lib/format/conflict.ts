// Two claims on one name, as a person settles what became of them.

import type { EventKind, Precedence } from "$lib/ipc/bindings";

export type ClaimLost = Extract<EventKind, { kind: "claim_lost" }>;

/** Why one claim stands before another. */
export const PRECEDENCES = {
  epoch: "newer instance",
  earlier: "claimed first",
  smaller_id: "claimed at the same time, lower node key",
} as const satisfies Record<Precedence, string>;

type ClaimFields = Record<string, string | string[]>;

/** What each claim told of the name, a line for each field that either told. */
export function compared(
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
