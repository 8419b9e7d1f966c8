// Paths, titles and sections of the guides.

/** Path of a guide in `docs/`, with an optional section: `how-to/back-up.md#turn-it-on`. */
export type Guide = `${string}.md${"" | `#${string}`}`;

export function splitGuide(guide: string): { path: string; anchor: string } {
  const [path = "", anchor = ""] = guide.split("#", 2);
  return { path, anchor };
}

/** Returns the path in `docs/` to which a link in the guide `from` leads; undefined for other links. */
export function resolveLink(from: string, href: string): string | undefined {
  const docs = "file:///docs/";
  const target = new URL(href, docs + from).href;
  return target.startsWith(docs) ? decodeURI(target.slice(docs.length)) : undefined;
}

/** Splits the Markdown of a guide, whose first line is its title. */
export function splitTitle(markdown: string): { title: string; body: string } {
  const [heading = "", ...lines] = markdown.split("\n");
  return { title: heading.replaceAll(/^# |`/gu, "").trim(), body: lines.join("\n") };
}

/** Returns the titles of the main sections of a guide. */
export const sectionTitles = (markdown: string): string[] => markdown.match(/(?<=^## ).*/gmu) ?? [];
