// Ranks a text against a query: exact match, prefix, word prefixes, or scattered letters.

/** Returns a score, higher for a better match; undefined if `text` does not match. */
export function rank(query: string, text: string): number | undefined {
  const wanted = query.trim().toLowerCase();
  if (wanted === "") return 0;
  const given = text.toLowerCase();
  if (given === wanted) return 1_000;
  if (given.startsWith(wanted)) return 900 - Math.min(100, given.length);
  const inside = given.indexOf(wanted);
  for (let at = inside; at >= 0; at = given.indexOf(wanted, at + 1)) {
    if (!/[a-z0-9]/.test(given.charAt(at - 1))) return 700 - Math.min(100, at);
  }
  if (inside >= 0) return 500 - Math.min(100, inside);
  const scattered = spread(wanted.replaceAll(/\s+/g, ""), given);
  return scattered === undefined ? undefined : Math.max(1, 300 - scattered);
}

/** Returns the items that match `query`, best first. The sort is stable. */
export function ranked<Item>(
  query: string,
  items: readonly Item[],
  texts: (item: Item) => readonly [title: string, keywords: string],
): Item[] {
  return items
    .flatMap((item) => {
      const [title, keywords] = texts(item);
      const best = Math.max(rank(query, title) ?? -1, (rank(query, keywords) ?? -1) - 150);
      return best < 0 ? [] : [{ item, best }];
    })
    .sort((a, b) => b.best - a.best)
    .map(({ item }) => item);
}

/** Measures the gaps between the letters of `wanted` in `given`, in order. */
function spread(wanted: string, given: string): number | undefined {
  let at = -1;
  let gaps = 0;
  for (const letter of wanted) {
    const next = given.indexOf(letter, at + 1);
    if (next < 0) return undefined;
    if (at >= 0) gaps += next - at - 1;
    at = next;
  }
  // Letters scattered over a long text match by accident.
  return gaps > 3 * wanted.length ? undefined : gaps;
}
