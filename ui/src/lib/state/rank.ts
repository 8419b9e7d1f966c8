// Ranks a text against a query: exact match, prefix, word prefixes, or scattered letters.

/** Returns a score, higher for a better match; undefined if `text` does not match. */
export function rank(query: string, text: string): number | undefined {
  const needle = query.trim().toLowerCase();
  if (needle === "") return 0;
  const haystack = text.toLowerCase();
  if (haystack === needle) return 1_000;
  if (haystack.startsWith(needle)) return 900 - Math.min(100, haystack.length);
  const firstIndex = haystack.indexOf(needle);
  for (let at = firstIndex; at >= 0; at = haystack.indexOf(needle, at + 1)) {
    if (!/[a-z0-9]/.test(haystack.charAt(at - 1))) return 700 - Math.min(100, at);
  }
  if (firstIndex >= 0) return 500 - Math.min(100, firstIndex);
  const gapCount = countGaps(needle.replaceAll(/\s+/g, ""), haystack);
  return gapCount === undefined ? undefined : Math.max(1, 300 - gapCount);
}

/** Returns the items that match `query`, best first. The sort is stable. */
export function rankItems<Item>(
  query: string,
  items: readonly Item[],
  texts: (item: Item) => readonly [title: string, keywords: string],
): Item[] {
  return items
    .flatMap((item) => {
      const [title, keywords] = texts(item);
      const score = Math.max(rank(query, title) ?? -1, (rank(query, keywords) ?? -1) - 150);
      return score < 0 ? [] : [{ item, score }];
    })
    .sort((a, b) => b.score - a.score)
    .map(({ item }) => item);
}

/**
 * Counts the characters of `haystack` that are skipped between the letters of `needle`. Returns
 * undefined if the letters do not occur in order, or lie too far apart.
 */
function countGaps(needle: string, haystack: string): number | undefined {
  let at = -1;
  let gaps = 0;
  for (const letter of needle) {
    const next = haystack.indexOf(letter, at + 1);
    if (next < 0) return undefined;
    if (at >= 0) gaps += next - at - 1;
    at = next;
  }
  // Letters scattered over a long text match by accident.
  return gaps > 3 * needle.length ? undefined : gaps;
}
