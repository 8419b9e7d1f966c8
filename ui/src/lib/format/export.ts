// Events as files for other programs.

import type { EventRecord } from "$lib/ipc/bindings";

import { recordOf } from "./event";

const HEAD = ["origin", "seq", "time", "kind", "type", "correlation", "parent", "fact"];

/** Serializes events as JSON, one on each line. */
export function toNdjson(events: readonly EventRecord[]): string {
  return events.map((event) => `${JSON.stringify(recordOf(event))}\n`).join("");
}

/** Serializes events as CSV, one in each row. */
export function toCsv(events: readonly EventRecord[]): string {
  const row = ({ origin, seq, stamp, fact }: EventRecord) => {
    const report = fact.kind === "reported" ? fact : undefined;
    return [
      origin,
      String(seq),
      new Date(stamp.wall).toISOString(),
      fact.kind,
      report?.type ?? "",
      report?.correlation ?? "",
      report?.parent ?? "",
      JSON.stringify(fact),
    ];
  };
  return csvOf([HEAD, ...events.map(row)]);
}

/** Serializes rows as specified by RFC 4180. */
export function csvOf(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(quoted).join(",")}\r\n`).join("");
}

/** Serializes rows as JSON objects, keyed by the titles in the first row. */
export function jsonOf([titles = [], ...rows]: readonly (readonly string[])[]): string {
  const object = (row: readonly string[]) =>
    Object.fromEntries(titles.map((title, at) => [title, row[at] ?? ""]));
  return JSON.stringify(rows.map(object), null, 2);
}

/**
 * Quotes a cell that contains a separator, and marks as text a cell that a spreadsheet would run as
 * a formula.
 */
function quoted(cell: string): string {
  const runs = /^[=+\-@]/.test(cell) && !/^[+-][\d., ]+$/.test(cell);
  const text = runs ? `'${cell}` : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
