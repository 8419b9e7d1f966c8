// Ranks a text against a query: exact match, prefix, word prefixes, all words, or scattered letters.

/** Best score of scattered letters, which count only in a title. */
const SCATTERED = 300;

/** Returns a score, higher for a better match; undefined if `text` does not match. */
export function rank(query: string, text: string): number | undefined {
  const needle = query.trim().toLowerCase();
  if (needle === "") return 0;
  const haystack = text.toLowerCase();
  if (haystack === needle) return 1_000;
  if (haystack.startsWith(needle)) return 900 - Math.min(100, haystack.length);
  const firstIndex = haystack.indexOf(needle);
  const wordIndex = findWord(needle, haystack);
  if (wordIndex >= 0) return 700 - Math.min(100, wordIndex);
  if (firstIndex >= 0) return 500 - Math.min(100, firstIndex);
  if (needle.includes(" ") && needle.split(/\s+/).every((word) => findWord(word, haystack) >= 0))
    return 400;
  const gapCount = countGaps(needle.replaceAll(/\s+/g, ""), haystack);
  return gapCount === undefined ? undefined : Math.max(1, SCATTERED - gapCount);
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
      // The words of a query may be divided between the title and the keywords.
      const keywordScore = keywords === "" ? 0 : (rank(query, `${keywords} ${title}`) ?? 0);
      const score = Math.max(
        rank(query, title) ?? -1,
        keywordScore > SCATTERED ? keywordScore - 150 : -1,
      );
      return score < 0 ? [] : [{ item, score }];
    })
    .sort((a, b) => b.score - a.score)
    .map(({ item }) => item);
}

/** Returns the position of the first word of `haystack` that begins with `needle`, or -1. */
function findWord(needle: string, haystack: string): number {
  let at = haystack.indexOf(needle);
  while (at > 0 && /[a-z0-9]/.test(haystack.charAt(at - 1))) at = haystack.indexOf(needle, at + 1);
  return at;
}

/**
 * Counts the characters of `haystack` that are skipped between the letters of `needle`. Returns
 * undefined unless the letters begin at a word, occur in order, and lie close together.
 */
function countGaps(needle: string, haystack: string): number | undefined {
  let at = -1;
  let gaps = 0;
  for (const letter of needle) {
    const next = at < 0 ? findWord(letter, haystack) : haystack.indexOf(letter, at + 1);
    if (next < 0) return undefined;
    if (at >= 0) gaps += next - at - 1;
    at = next;
  }
  // Letters scattered over a long text match by accident.
  return gaps > 3 * needle.length ? undefined : gaps;
}
