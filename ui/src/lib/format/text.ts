// Formatting of identifiers and lists of names.

import { pluralize } from "./number";

/** Maximum number of names in a sentence. */
const MAX_NAMES = 3;
/** Maximum length of a text quoted in a sentence. */
const MAX_CHARACTERS = 160;

/** Replaces underscores with spaces: `contract_net` → `contract net`. */
export function withSpaces(name: string): string {
  return name.replaceAll("_", " ");
}

/** Formats an identifier as a title: `first_price` → `First price`. */
export function toTitle(name: string): string {
  return capitalized(withSpaces(name));
}

/** Returns `words` as the beginning of a sentence. */
export function capitalized(words: string): string {
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Truncates a text for use in a sentence. */
export function truncate(text: string): string {
  return text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text;
}

/** Formats a JSON value for reading: `{"paid":true,"items":[1,2]}` → `paid: yes, items: (1, 2)`. */
export function describeJson(value: unknown): string {
  if (typeof value === "string") return value;
  if (typeof value === "number") return String(value);
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value !== "object" || value === null) return "none";

  const describePart = (part: unknown) =>
    typeof part === "object" && part !== null ? `(${describeJson(part)})` : describeJson(part);
  if (Array.isArray(value)) return value.map(describePart).join(", ");
  return Object.entries(value)
    .map(([key, part]) => `${withSpaces(key)}: ${describePart(part)}`)
    .join(", ");
}

/** Inserts the separators of a list between `items`: `a`, `a and b`, `a, b and c`. */
export function joinList<T>(items: readonly T[]): (T | string)[] {
  return items.flatMap((item, i): (T | string)[] => {
    if (i === 0) return [item];
    return [i === items.length - 1 ? " and " : ", ", item];
  });
}

/** Lists up to three items as `a, b and c`, and counts more as `4 agents`. */
export function listOrCount<T>(items: readonly T[], noun: string): (T | string)[] {
  return items.length > MAX_NAMES ? [pluralize(items.length, noun)] : joinList(items);
}

/** Groups `items` by a key, in order of first appearance. */
export function groupBy<K, T>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  const groups = new Map<K, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
