// Texts of the visible cells of a table, written in one go: an effect for each cell would cost more than
// the texts.

import type { Column } from "./grid";

/** Text node of a cell, and its last text: reading the document costs more than writing to it. */
type VariableWrites = { at: Node; content: string };

type Shown<Row> = {
  /** One text that stays the same while the rows do. */
  ids: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
};

export class CellTexts<Row> {
  #ids: string | undefined;
  #columns: readonly Column<Row>[] = [];
  #texts: (VariableWrites | undefined)[][] = [];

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
): (VariableWrites | undefined)[] {
  return columns.map(({ text }, i) => {
    const element = text && row?.children[i]?.firstElementChild;
    if (!element) return undefined;
    const at = element.firstChild ?? element.appendChild(new Text());
    return { at, content: at.nodeValue ?? "" };
  });
}

function update(written: VariableWrites, content: string): void {
  if (written.content === content) return;
  // A text node that stays and changes its text moves nothing around it.
  written.at.nodeValue = content;
  written.content = content;
}
