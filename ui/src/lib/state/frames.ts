// Applies frames to rows. A snapshot replaces all rows, a patch changes some fields, and a gap
// requires a new snapshot.

import type { Frame } from "$lib/ipc/protocol";

/**
 * Rows by id, as of frame number `seq`. Applying a patch mutates `rows`, so the old table must not
 * be reused.
 */
export type Table<Row> = { seq: number; rows: Map<string, Row> };

/** Result of applying a frame. `known` is a duplicate frame, and `gap` needs a new snapshot. */
export type FrameOutcome<Row> =
  { kind: "applied"; table: Table<Row> } | { kind: "known" } | { kind: "gap" };

export function emptyTable<Row>(): Table<Row> {
  return { seq: -1, rows: new Map() };
}

/**
 * Applies one frame. A patch holds only the changed fields of an existing row. The row is replaced
 * by a new object, unless `updatesInPlace` is set.
 */
export function applyFrame<Row extends { id: string }>(
  table: Table<Row>,
  frame: Frame<Row>,
  updatesInPlace = false,
): FrameOutcome<Row> {
  if (frame.kind === "snapshot") {
    const rows = new Map(frame.rows.map((row) => [row.id, row]));
    return { kind: "applied", table: { seq: frame.seq, rows } };
  }
  if (table.seq < 0 || frame.seq > table.seq + 1) return { kind: "gap" };
  if (frame.seq <= table.seq) return { kind: "known" };
  const { rows } = table;
  for (const id of frame.removed) rows.delete(id);
  for (const row of frame.rows) {
    const existingRow = rows.get(row.id);
    if (existingRow !== undefined && updatesInPlace) Object.assign(existingRow, row);
    else rows.set(row.id, existingRow === undefined ? row : { ...existingRow, ...row });
  }
  return { kind: "applied", table: { seq: frame.seq, rows } };
}

/** Returns `true` if `frame` is a patch that changes nothing but numbers of the existing `rows`. */
export function changesOnlyNumbers<Row extends { id: string }>(
  rows: ReadonlyMap<string, Row>,
  frame: Frame<Row>,
): boolean {
  if (frame.kind === "snapshot" || frame.removed.length > 0) return false;
  return frame.rows.every((changes) => {
    const row = rows.get(changes.id);
    return row !== undefined && fieldsAgree(row, changes);
  });
}

/** Returns `true` if each field of `changes` equals that of `old`, apart from numbers. */
function fieldsAgree(old: object, changes: object): boolean {
  return Object.entries(changes).every(([key, value]) => valuesAgree(Reflect.get(old, key), value));
}

function valuesAgree(a: unknown, b: unknown): boolean {
  if (typeof a === "number" && typeof b === "number") return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return a === b;
  return Object.keys(a).length === Object.keys(b).length && fieldsAgree(a, b);
}
