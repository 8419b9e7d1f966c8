// Writes the texts of visible cells in one pass. A Svelte effect for each cell would cost more than
// the writes.

import type { Column } from "./grid";

/** Text node of a cell, with its cached content: reading the DOM costs more than writing. */
type CellText = { node: Node; content: string };

type VisibleRows<Row> = {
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
  write(body: Element, { ids, rows, columns }: VisibleRows<Row>): void {
    if (this.#ids !== ids || this.#columns !== columns) {
      this.#ids = ids;
      this.#columns = columns;
      this.#texts = rows.map((_, rowIndex) => textsOf(body.children[rowIndex], columns));
    }
    rows.forEach((row, rowIndex) => {
      const texts = this.#texts[rowIndex] ?? [];
      columns.forEach(({ text }, i) => {
        const cellText = texts[i];
        if (cellText && text) update(cellText, text(row));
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
    const node = element.firstChild ?? element.appendChild(new Text());
    return { node, content: node.nodeValue ?? "" };
  });
}

function update(cellText: CellText, content: string): void {
  if (cellText.content === content) return;
  // Changing the value of an existing text node is cheaper than replacing the node.
  cellText.node.nodeValue = content;
  cellText.content = content;
}
