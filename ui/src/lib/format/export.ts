// Export of events and tables as NDJSON, CSV and JSON.

import type { EventRecord } from "$lib/ipc/bindings";

import { recordOf } from "./event";

const CSV_HEADER = ["origin", "seq", "time", "kind", "type", "correlation", "parent", "payload"];

/** Serializes events as JSON, one on each line. */
export function toNdjson(events: readonly EventRecord[]): string {
  return events.map((event) => `${JSON.stringify(recordOf(event))}\n`).join("");
}

/** Serializes events as CSV, one in each row. */
export function toCsv(events: readonly EventRecord[]): string {
  const row = ({ origin, seq, stamp, payload }: EventRecord) => {
    const report = payload.kind === "reported" ? payload : undefined;
    return [
      origin,
      String(seq),
      new Date(stamp.wall).toISOString(),
      payload.kind,
      report?.type ?? "",
      report?.correlation ?? "",
      report?.parent ?? "",
      JSON.stringify(payload),
    ];
  };
  return csvOf([CSV_HEADER, ...events.map(row)]);
}

/** Serializes rows as specified by RFC 4180. */
export function csvOf(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(quoteCell).join(",")}\r\n`).join("");
}

/** Serializes rows as JSON objects, keyed by the titles in the first row. */
export function jsonOf([titles = [], ...rows]: readonly (readonly string[])[]): string {
  const toObject = (row: readonly string[]) =>
    Object.fromEntries(titles.map((title, index) => [title, row[index] ?? ""]));
  return JSON.stringify(rows.map(toObject), null, 2);
}

/**
 * Quotes a cell that contains a separator, and marks as text a cell that a spreadsheet would run as
 * a formula.
 */
function quoteCell(cell: string): string {
  const isFormula = /^[=+\-@]/.test(cell) && !/^[+-][\d., ]+$/.test(cell);
  const text = isFormula ? `'${cell}` : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
