// Export of the tables and charts of a page.

import { cellsOf, tablesIn } from "$design/cells";
import { csvOf, jsonOf } from "$lib/format/export";
import type { PaletteEntry } from "$lib/state/palette";
import { saveFile } from "$lib/state/save";

/** Every export that the page offers, as entries of the palette. */
export function exportEntries(page: ParentNode): PaletteEntry[] {
  const tables = tablesIn(page).flatMap((table, index) => [
    entry(`${index}-csv`, `${nameOf(table)} as CSV`, () => {
      saveFile(`${fileNameOf(table)}.csv`, csvOf(cellsOf(table)), "text/csv");
    }),
    entry(`${index}-json`, `${nameOf(table)} as JSON`, () => {
      saveFile(`${fileNameOf(table)}.json`, jsonOf(cellsOf(table)), "application/json");
    }),
  ]);
  const pictures = [...page.querySelectorAll("canvas")].map((canvas, index) =>
    entry(`${index}-png`, `${nameOf(canvas)} as PNG`, () => {
      canvas.toBlob((image) => {
        if (image !== null) saveFile(`${fileNameOf(canvas)}.png`, image, "image/png");
      });
    }),
  );
  const drawings = [...page.querySelectorAll<SVGElement>("figure svg")].map((drawing, index) =>
    entry(`${index}-svg`, `${nameOf(drawing)} as SVG`, () => {
      saveFile(`${fileNameOf(drawing)}.svg`, svgOf(drawing), "image/svg+xml");
    }),
  );
  return [...tables, ...pictures, ...drawings];
}

/** Style properties to inline, because the exported file has no style sheet. */
const INLINED_STYLES = [
  ...["fill", "stroke", "stroke-width", "stroke-dasharray", "opacity", "visibility"],
  ...["font-family", "font-size", "font-weight", "text-anchor", "paint-order"],
];

/** Serializes a drawing as a standalone SVG file, in the current colours. */
function svgOf(drawing: SVGElement): string {
  const copy = drawing.cloneNode(true) as SVGElement;
  const copies = [copy, ...copy.querySelectorAll<SVGElement>("*")];
  [drawing, ...drawing.querySelectorAll("*")].forEach((element, index) => {
    const style = getComputedStyle(element);
    for (const name of INLINED_STYLES)
      copies[index]?.style.setProperty(name, style.getPropertyValue(name));
  });
  copy.style.background = getComputedStyle(document.body).backgroundColor;
  return new XMLSerializer().serializeToString(copy);
}

const entry = (id: string, description: string, run: () => void): PaletteEntry => ({
  id: `export-${id}`,
  kind: "action",
  title: `Export ${description}`,
  note: "This page",
  keywords: "save download file table chart",
  run,
});

/** Returns the name of a table or chart, or else the title of its section. */
function nameOf(element: Element): string {
  const name =
    element.getAttribute("aria-label") ??
    element.querySelector("caption")?.textContent ??
    element.closest("section")?.querySelector("h2")?.textContent ??
    element.closest("[aria-label]")?.getAttribute("aria-label") ??
    "";
  // The label of a chart also describes the data, so cut it at the first punctuation mark.
  return name.replace(/[.:,].*/s, "");
}

const fileNameOf = (element: Element): string =>
  nameOf(element)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-");
