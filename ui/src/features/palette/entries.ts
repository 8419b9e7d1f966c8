// Search of the palette. Actions and objects (nodes, agents, settings) are ranked in one list.

import { commandLineOf } from "$lib/format/shell";
import type { PaletteEntry } from "$lib/state/palette";
import { rankItems } from "$lib/state/rank";
import type { Verb } from "$lib/state/verbs";

/** Kind of entry that each first character of a query selects. */
const PREFIXES: Record<string, PaletteEntry["kind"]> = {
  ">": "action",
  "@": "node",
  "#": "agent",
  "%": "setting",
  "~": "session",
  $: "auction",
};
/** Maximum number of results: about one screen. */
const MAX_RESULTS = 40;
/** Maximum number of objects for one verb. */
const MAX_OBJECTS_PER_VERB = 8;

/**
 * Returns the best matches. A prefix such as `>` or `@` selects one kind of entry. With an empty
 * query, disabled actions come last. A verb is followed by its objects: "stop gre" finds "Stop
 * greeter".
 */
export function search(
  query: string,
  entries: readonly PaletteEntry[],
  verbs: readonly Verb[],
): PaletteEntry[] {
  const kind = PREFIXES[query.charAt(0)];
  const text = (kind === undefined ? query : query.slice(1)).trimStart();
  const candidates = entries.filter((entry) =>
    kind === undefined ? text !== "" || entry.kind === "action" : entry.kind === kind,
  );
  const disabledLast = (entry: PaletteEntry): number => (text === "" && entry.reason ? 1 : 0);
  const sortedEntries = candidates.toSorted((a, b) => disabledLast(a) - disabledLast(b));
  const verbEntries =
    kind === undefined || kind === "action" ? objectActions(text, entries, verbs) : [];
  // Entries such as "Stop an agent…" are omitted, because they only lead to `verbEntries`.
  const plainEntries =
    verbEntries.length > 0 ? sortedEntries.filter(({ next }) => next === undefined) : sortedEntries;
  return rankItems(text, [...plainEntries, ...verbEntries], searchTexts).slice(0, MAX_RESULTS);
}

const searchTexts = ({ title, keywords }: PaletteEntry): [string, string] => [title, keywords];

/** Returns the actions on single objects, if `text` begins with a verb and a space. */
function objectActions(
  text: string,
  entries: readonly PaletteEntry[],
  verbs: readonly Verb[],
): PaletteEntry[] {
  const phrase = text.toLowerCase().replaceAll(/\s+/g, " ");
  return verbs.flatMap((verb) => {
    const start = [verb.label.toLowerCase(), ...verb.keywords].find((words) =>
      phrase.startsWith(`${words} `),
    );
    if (start === undefined) return [];
    const otherWords = phrase.slice(start.length + 1).split(" ");
    const find = (kind: Verb["on"], words: readonly string[]) =>
      rankItems(
        words.join(" "),
        entries.filter((entry) => entry.kind === kind),
        searchTexts,
      ).slice(0, MAX_OBJECTS_PER_VERB);
    const { actTo } = verb;
    const toIndex = otherWords.indexOf("to", 1);
    if (actTo === undefined || toIndex < 0) {
      return find(verb.on, otherWords).map((object) => objectAction(object, verb));
    }
    const targets = find("node", otherWords.slice(toIndex + 1));
    return find(verb.on, otherWords.slice(0, toIndex)).flatMap((object) =>
      targets.map((target): PaletteEntry => ({
        id: `${verb.id}-${object.id}-${target.id}`,
        kind: "action",
        title: `${verb.label} ${object.title} to ${target.title}`,
        note: object.note,
        // Both names have matched already, so the entry must match the text as it was typed.
        keywords: text,
        line: commandLineOf(verb.id, object.title, target.title),
        ...actTo(object.object ?? object.title, target.object ?? target.title),
      })),
    );
  });
}

function objectAction(entry: PaletteEntry, { id, label, keywords, act }: Verb): PaletteEntry {
  return {
    id: `${id}-${entry.id}`,
    kind: "action",
    title: `${label} ${entry.title}`,
    note: entry.note,
    keywords: keywords.map((keyword) => `${keyword} ${entry.title}`).join(", "),
    line: commandLineOf(id, entry.title),
    ...act(entry.object ?? entry.title),
  };
}
