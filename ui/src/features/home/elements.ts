// Finds the elements of the picture, and animates the chips.

import { isMotionEnabled } from "$lib/state/appearance.svelte";

import type { Move } from "./moves";

/** Duration of the travel of a chip: slow enough for the eye to follow across four cards. */
const TRAVEL_MS = 900;

/** Row of a card, by the computer and the row's `data-row`. */
export type RowRef = { node: string; row: string };

export type Connection = {
  kind: "move" | "takeover" | "broken";
  from: RowRef;
  to: RowRef;
};

/** Returns a card and its row. The head of the card replaces a row that is not shown. */
export function findRow(root: Element, { node, row }: RowRef) {
  const card = root.querySelector<HTMLElement>(`[data-computer="${CSS.escape(node)}"]`);
  if (card === null) return undefined;
  const element = card.querySelector<HTMLElement>(`[data-row="${CSS.escape(row)}"]`);
  return { card, row: element ?? card.querySelector("header") ?? card, isShown: element !== null };
}

/** Lets the chip of a moved agent travel from its former computer. */
export function travel(root: Element, { name, from, to }: Move): void {
  const source = findRow(root, { node: from, row: `ghost ${name}` });
  const target = findRow(root, { node: to, row: `agent ${name}` });
  if (source === undefined || !target?.isShown || !isMotionEnabled()) return;
  const [start, end] = [source.row.getBoundingClientRect(), target.row.getBoundingClientRect()];
  const translate = `${start.left - end.left}px ${start.top - end.top}px`;
  target.row.animate(
    { translate: [translate, "0 0"], scale: [1, 1.06, 1], zIndex: [2, 2] },
    { duration: TRAVEL_MS, easing: "cubic-bezier(0.5, 0, 0.2, 1)" },
  );
}
