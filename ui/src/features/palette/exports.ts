// Export of the tables and charts of a page.

import { cellsOf, tablesIn } from "$design/cells";
import { csvOf, jsonOf } from "$lib/format/export";
import type { PaletteEntry } from "$lib/state/palette";
import { saveFile } from "$lib/state/save";

/** Every export that the page offers, as entries of the palette. */
export function exportEntries(page: ParentNode): PaletteEntry[] {
  const tables = tablesIn(page).flatMap((table, at) => [
    entry(`${at}-csv`, `${nameOf(table)} as CSV`, () => {
      saveFile(`${fileOf(table)}.csv`, csvOf(cellsOf(table)), "text/csv");
    }),
    entry(`${at}-json`, `${nameOf(table)} as JSON`, () => {
      saveFile(`${fileOf(table)}.json`, jsonOf(cellsOf(table)), "application/json");
    }),
  ]);
  const pictures = [...page.querySelectorAll("canvas")].map((canvas, at) =>
    entry(`${at}-png`, `${nameOf(canvas)} as PNG`, () => {
      canvas.toBlob((image) => {
        if (image !== null) saveFile(`${fileOf(canvas)}.png`, image, "image/png");
      });
    }),
  );
  const drawings = [...page.querySelectorAll<SVGElement>("figure svg")].map((drawing, at) =>
    entry(`${at}-svg`, `${nameOf(drawing)} as SVG`, () => {
      saveFile(`${fileOf(drawing)}.svg`, svgOf(drawing), "image/svg+xml");
    }),
  );
  return [...tables, ...pictures, ...drawings];
}

/** Style properties to inline, because the exported file has no style sheet. */
const LOOK = [
  ...["fill", "stroke", "stroke-width", "stroke-dasharray", "opacity", "visibility"],
  ...["font-family", "font-size", "font-weight", "text-anchor", "paint-order"],
];

/** Serializes a drawing as a standalone SVG file, in the current colours. */
function svgOf(drawing: SVGElement): string {
  const copy = drawing.cloneNode(true) as SVGElement;
  const copies = [copy, ...copy.querySelectorAll<SVGElement>("*")];
  [drawing, ...drawing.querySelectorAll("*")].forEach((element, at) => {
    const style = getComputedStyle(element);
    for (const name of LOOK) copies[at]?.style.setProperty(name, style.getPropertyValue(name));
  });
  copy.style.background = getComputedStyle(document.body).backgroundColor;
  return new XMLSerializer().serializeToString(copy);
}

const entry = (id: string, what: string, run: () => void): PaletteEntry => ({
  id: `export-${id}`,
  kind: "action",
  title: `Export ${what}`,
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
  // The label of a chart ends with its contents.
  return name.replace(/[.:,].*/s, "");
}

const fileOf = (element: Element): string =>
  nameOf(element)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-");
