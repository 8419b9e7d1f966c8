// Finds the links of a built site that lead to no file, or to no anchor in it.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

export function brokenLinks(folder) {
  const paths = readdirSync(folder, { recursive: true }).filter((path) =>
    path.endsWith(".html"),
  );
  const pages = new Map(
    paths.map((path) => [path, readFileSync(join(folder, path), "utf8")]),
  );
  const resolves = (page, link) => {
    const [file, anchor] = decodeURI(link).split("#");
    const target = file ? join(dirname(page), file) : page;
    return anchor
      ? pages.get(target)?.includes(` id="${anchor}"`)
      : existsSync(join(folder, target));
  };
  return [...pages].flatMap(([page, html]) =>
    [...html.matchAll(/<\w[^<>]* (?:href|src)="(?!\w+:)([^"]+)"/g)]
      .filter(([, link]) => !resolves(page, link))
      .map(([, link]) => `${page}: ${link} leads nowhere`),
  );
}
