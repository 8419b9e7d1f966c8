// Contents of tables as text, for an export.

/** Rows of text; the first has the titles. */
export type Cells = readonly (readonly string[])[];

/** Readers of virtualized tables, whose DOM holds only the visible rows. */
const readers = new WeakMap<Element, () => Cells>();

/** Registers `read` as the source for exports of `table`. */
export function registerReader(table: Element, read: () => Cells): void {
  readers.set(table, read);
}

/** Tables below `root` that can be exported. */
export function tablesIn(root: ParentNode): Element[] {
  return [...root.querySelectorAll('table, [role="grid"]')].filter(
    (table) => table instanceof HTMLTableElement || readers.has(table),
  );
}

export function cellsOf(table: Element): Cells {
  const read = readers.get(table);
  if (read !== undefined) return read();
  const rows = [...table.querySelectorAll("tr")].map((row) => [...row.querySelectorAll("th, td")]);
  // A column with a visually hidden title holds buttons, and is not exported.
  const isExported = rows[0]?.map(
    (title, index) => index === 0 || title.querySelector(".unseen") === null,
  );
  return rows.map((row) =>
    row
      .filter((_, index) => isExported?.[index] ?? true)
      .map((cell) => cell.textContent.replaceAll(/\s+/g, " ").trim()),
  );
}
