// Writes the texts of visible cells in one pass. A Svelte effect for each cell would cost more than
// the writes.

import type { Column } from "./grid";

/** Text node of a cell, with its cached content: reading the DOM costs more than writing. */
type CellText = { at: Node; content: string };

type Shown<Row> = {
  /** Ids of the rows, joined into one string for comparison. */
  ids: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
};

export class CellTexts<Row> {
  #ids: string | undefined;
  #columns: readonly Column<Row>[] = [];
  #texts: (CellText | undefined)[][] = [];

  /** Writes the texts that changed into the rows of `body`. */
  write(body: Element, { ids, rows, columns }: Shown<Row>): void {
    if (this.#ids !== ids || this.#columns !== columns) {
      this.#ids = ids;
      this.#columns = columns;
      this.#texts = rows.map((_, place) => textsOf(body.children[place], columns));
    }
    rows.forEach((row, place) => {
      const texts = this.#texts[place] ?? [];
      columns.forEach(({ text }, i) => {
        const written = texts[i];
        if (written && text) update(written, text(row));
      });
    });
  }
}

function textsOf<Row>(
  row: Element | undefined,
  columns: readonly Column<Row>[],
): (CellText | undefined)[] {
  return columns.map(({ text }, i) => {
    const element = text && row?.children[i]?.firstElementChild;
    if (!element) return undefined;
    const at = element.firstChild ?? element.appendChild(new Text());
    return { at, content: at.nodeValue ?? "" };
  });
}

function update(written: CellText, content: string): void {
  if (written.content === content) return;
  // Changing the value of an existing text node is cheaper than replacing the node.
  written.at.nodeValue = content;
  written.content = content;
}
