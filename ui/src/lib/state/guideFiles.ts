// The user's guides from `docs/`, built into the panel so that they open without the internet.
// Import this module dynamically: it is large, and most visits never need it.

const FOLDER = "../../../../docs/";

const texts = import.meta.glob<string>(
  ["../../../../docs/*.md", "../../../../docs/{tutorials,how-to,explanation,reference}/*.md"],
  { eager: true, query: "?raw", import: "default" },
);
const pictures = import.meta.glob<string>("../../../../docs/pictures/*", {
  eager: true,
  query: "?url",
  import: "default",
});

const byPath = (files: Record<string, string>): ReadonlyMap<string, string> =>
  new Map(Object.entries(files).map(([path, value]) => [path.slice(FOLDER.length), value]));

/** Markdown of each guide, by its path in `docs/`. */
export const GUIDES = byPath(texts);
/** Address of each picture, by its path in `docs/`. */
export const PICTURES = byPath(pictures);
