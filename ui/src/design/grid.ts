// Arithmetic of a long list that holds only its visible rows.

export type Column<Row> = {
  key: string;
  title: string;
  /** A track of the grid. */
  width: string;
  align?: "end";
  /** The least width of the table, in pixels, at which the column is worth its place. */
  from?: number;
  order?: (a: Row, b: Row) => number;
  /** What its cells say, where a text is all there is in them: those cost least to renew. */
  text?: (row: Row) => string;
  /** Text of a cell without `text`, for an export. */
  plain?: (row: Row) => string;
  /** What is said of such a cell when it is pointed at; without, its text, which may be clipped. */
  hint?: (row: Row) => string;
  /** How the text looks; plain without. */
  look?: "quiet" | "strong";
};

export type Sort = { key: string; descending: boolean };

/** Order of a column for screen readers. */
export function ariaSort<Row>(
  { key, order }: Column<Row>,
  sort: Sort | undefined,
): "ascending" | "descending" | "none" | undefined {
  if (order === undefined) return undefined;
  if (sort?.key !== key) return "none";
  return sort.descending ? "descending" : "ascending";
}

/** Rows kept beyond each edge, so that a fast scroll meets no blank. */
const OVERSCAN = 6;

/** Range of the visible rows: the first, and the one after the last. */
export function windowOf(
  count: number,
  { top, height, row }: { top: number; height: number; row: number },
): [number, number] {
  const first = Math.max(0, Math.floor(top / row) - OVERSCAN);
  const last = Math.min(count, Math.ceil((top + height) / row) + OVERSCAN);
  return [Math.min(first, last), last];
}

/** Row that `key` leads to from the row `at`; undefined for keys that lead nowhere. */
export function rowOfKey(
  key: string,
  at: number,
  { page, last }: { page: number; last: number },
): number | undefined {
  const rows: Record<string, number> = {
    ArrowDown: at + 1,
    j: at + 1,
    ArrowUp: at - 1,
    k: at - 1,
    PageDown: at + page,
    PageUp: at - page,
    Home: 0,
    End: last,
  };
  return rows[key];
}

/** `rows` in order; equal ones stay in the order they came in. */
export function sorted<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  sort: Sort | undefined,
): readonly Row[] {
  const order = columns.find((column) => column.key === sort?.key)?.order;
  if (order === undefined) return rows;
  const sign = sort?.descending === true ? -1 : 1;
  return rows.toSorted((a, b) => sign * order(a, b));
}

/** Titles and rows as text, without the columns that have none. */
export function cells<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string[][] {
  const textColumns = columns.flatMap(({ title, text, plain }) => {
    const textOf = text ?? plain;
    return textOf === undefined ? [] : [{ title, textOf }];
  });
  return [
    textColumns.map(({ title }) => title),
    ...rows.map((row) => textColumns.map(({ textOf }) => textOf(row))),
  ];
}

/** Newcomers that may be put at the end of a held order before it is worth nothing. */
const MAX_NEWCOMERS = 8;

/** `rows` in the order that `held` names, or as they are if too much changed. */
export function inHeldOrder<Row>(
  rows: readonly Row[],
  held: readonly string[],
  id: (row: Row) => string,
): readonly Row[] {
  const byId = new Map(rows.map((row) => [id(row), row]));
  const kept = held.flatMap((id) => {
    const row = byId.get(id);
    byId.delete(id);
    return row === undefined ? [] : [row];
  });
  return byId.size > MAX_NEWCOMERS ? rows : [...kept, ...byId.values()];
}
