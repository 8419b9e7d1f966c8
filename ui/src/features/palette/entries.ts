// Search of the palette, which ranks actions and objects alike.

import { lineOf } from "$lib/format/shell";
import type { PaletteEntry } from "$lib/state/palette";
import { ranked } from "$lib/state/rank";
import type { Verb } from "$lib/state/verbs";

const PREFIXES: Record<string, PaletteEntry["kind"]> = {
  ">": "action",
  "@": "node",
  "#": "agent",
  "%": "setting",
  "~": "session",
  $: "auction",
};
/** Maximum number of results: about one screen. */
const SHOWN = 40;
/** Maximum number of objects for one verb. */
const FEW = 8;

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
  const among = entries.filter((entry) =>
    kind === undefined ? text !== "" || entry.kind === "action" : entry.kind === kind,
  );
  const disabledLast = (entry: PaletteEntry): number => (text === "" && entry.reason ? 1 : 0);
  const inOrder = among.toSorted((a, b) => disabledLast(a) - disabledLast(b));
  const acts = kind === undefined || kind === "action" ? objectActions(text, entries, verbs) : [];
  // The bare verb is omitted, since it only leads to these entries.
  const others = acts.length > 0 ? inOrder.filter(({ next }) => next === undefined) : inOrder;
  return ranked(text, [...others, ...acts], searchTexts).slice(0, SHOWN);
}

const searchTexts = ({ title, keywords }: PaletteEntry): [string, string] => [title, keywords];

/** Returns the actions on single objects, if `text` begins with a verb and a space. */
function objectActions(
  text: string,
  entries: readonly PaletteEntry[],
  verbs: readonly Verb[],
): PaletteEntry[] {
  const [first = "", ...rest] = text.toLowerCase().split(/\s+/);
  if (rest.length === 0) return [];
  return verbs
    .filter(({ keywords }) => keywords.includes(first))
    .flatMap((verb) => {
      const objects = entries.filter(({ kind }) => kind === verb.on);
      return ranked(rest.join(" "), objects, searchTexts)
        .slice(0, FEW)
        .map((object) => objectAction(object, verb));
    });
}

function objectAction(entry: PaletteEntry, { id, label, keywords, act }: Verb): PaletteEntry {
  return {
    id: `${id}-${entry.id}`,
    kind: "action",
    title: `${label} ${entry.title}`,
    note: entry.note,
    keywords: keywords.map((other) => `${other} ${entry.title}`).join(", "),
    line: lineOf(id, entry.title),
    ...act(entry.object ?? entry.title),
  };
}
