// Columns, sorting and windowing of a virtualized table.

export type Column<Row> = {
  key: string;
  title: string;
  /** Leaves the title to screen readers, for a column that explains itself. */
  hidesTitle?: boolean;
  /** CSS grid track of the column. */
  width: string;
  align?: "end";
  /** Minimum width of the table, in pixels, at which the column is shown. */
  from?: number;
  order?: (a: Row, b: Row) => number;
  /** Text of a plain cell. */
  text?: (row: Row) => string;
  /** Tooltip of a plain cell. Defaults to its text, which may be clipped. */
  hint?: (row: Row) => string;
  /** Style of the text. */
  look?: "quiet" | "strong";
};

export type Sort = { key: string; descending: boolean };

/** Returns the value of `aria-sort` for a column. */
export function ariaSort<Row>(
  { key, order }: Column<Row>,
  sort: Sort | undefined,
): "ascending" | "descending" | "none" | undefined {
  if (order === undefined) return undefined;
  if (sort?.key !== key) return "none";
  return sort.descending ? "descending" : "ascending";
}

/** Rows rendered beyond each edge, so that fast scrolling shows no blank. */
const OVERSCAN = 6;

/**
 * Returns the range of rows to render: the index of the first row, and the index after the last.
 * `top` is the scroll offset, `height` the height of the viewport, and `row` that of a row.
 */
export function windowOf(
  count: number,
  { top, height, row }: { top: number; height: number; row: number },
): [number, number] {
  const first = Math.max(0, Math.floor(top / row) - OVERSCAN);
  const last = Math.min(count, Math.ceil((top + height) / row) + OVERSCAN);
  return [Math.min(first, last), last];
}

/** Returns the row that `key` moves to from the row `at`; undefined for other keys. */
export function rowOfKey(
  key: string,
  index: number,
  { page, last }: { page: number; last: number },
): number | undefined {
  const rows: Record<string, number> = {
    ArrowDown: index + 1,
    j: index + 1,
    ArrowUp: index - 1,
    k: index - 1,
    PageDown: index + page,
    PageUp: index - page,
    Home: 0,
    End: last,
  };
  return rows[key];
}

/** Sorts `rows`. The sort is stable. */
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

/**
 * Maximum number of new rows that are appended to a frozen order before the table is sorted again.
 */
const MAX_NEW_ROWS = 8;

/** Returns `rows` in the frozen order `held`, or unchanged if too many are new. */
export function inFrozenOrder<Row>(
  rows: readonly Row[],
  frozenIds: readonly string[],
  id: (row: Row) => string,
): readonly Row[] {
  const byId = new Map(rows.map((row) => [id(row), row]));
  const frozenRows = frozenIds.flatMap((id) => {
    const row = byId.get(id);
    byId.delete(id);
    return row === undefined ? [] : [row];
  });
  return byId.size > MAX_NEW_ROWS ? rows : [...frozenRows, ...byId.values()];
}
