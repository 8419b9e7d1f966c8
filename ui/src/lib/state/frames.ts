// Applies frames to rows. A snapshot replaces all rows, a patch changes some fields, and a gap
// requires a new snapshot.

import type { Frame } from "$lib/ipc/protocol";

/** Rows by their ids, as of the frame `seq`. `step` consumes the table that it is given. */
export type Table<Row> = { seq: number; rows: Map<string, Row> };

export type Step<Row> =
  { kind: "applied"; table: Table<Row> } | { kind: "known" } | { kind: "gap" };

export function emptyTable<Row>(): Table<Row> {
  return { seq: -1, rows: new Map() };
}

/**
 * Applies one frame. A patch holds only the changed fields of an existing row. The row becomes a
 * new object, or changes in place if the table is `lasting`.
 */
export function step<Row extends { id: string }>(
  table: Table<Row>,
  frame: Frame<Row>,
  lasting = false,
): Step<Row> {
  if (frame.kind === "snapshot") {
    const rows = new Map(frame.rows.map((row) => [row.id, row]));
    return { kind: "applied", table: { seq: frame.seq, rows } };
  }
  if (table.seq < 0 || frame.seq > table.seq + 1) return { kind: "gap" };
  if (frame.seq <= table.seq) return { kind: "known" };
  const { rows } = table;
  for (const id of frame.removed) rows.delete(id);
  for (const row of frame.rows) {
    const known = rows.get(row.id);
    if (known !== undefined && lasting) Object.assign(known, row);
    else rows.set(row.id, known === undefined ? row : { ...known, ...row });
  }
  return { kind: "applied", table: { seq: frame.seq, rows } };
}
