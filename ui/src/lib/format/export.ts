// Events as files for other programs.

import type { EventRecord } from "$lib/ipc/bindings";

const HEAD = ["origin", "seq", "time", "kind", "type", "correlation", "parent", "fact"];

/** An event a line, as JSON. */
export function toNdjson(events: readonly EventRecord[]): string {
  return events.map((event) => `${JSON.stringify(event)}\n`).join("");
}

/** A row an event. */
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

/** Rows of cells, as RFC 4180 has them. */
export function csvOf(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(quoted).join(",")}\r\n`).join("");
}

/** Rows of cells as objects, whose fields have the titles in the first row. */
export function jsonOf([titles = [], ...rows]: readonly (readonly string[])[]): string {
  const object = (row: readonly string[]) =>
    Object.fromEntries(titles.map((title, at) => [title, row[at] ?? ""]));
  return JSON.stringify(rows.map(object), null, 2);
}

/** A cell, in quotes if it holds what ends one; one that a spreadsheet would run is marked as text. */
function quoted(cell: string): string {
  const runs = /^[=+\-@]/.test(cell) && !/^[+-][\d., ]+$/.test(cell);
  const text = runs ? `'${cell}` : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
