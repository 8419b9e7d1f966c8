// Formatting of identifiers and lists of names.

import { counted } from "./number";

/** Maximum number of names in a sentence. */
const MAX_NAMES = 3;
/** Maximum length of a text quoted in a sentence. */
const MAX_CHARACTERS = 160;

/** `contract_net` as `contract net`. */
export function spaced(name: string): string {
  return name.replaceAll("_", " ");
}

/** `first_price` as `First price`. */
export function titled(name: string): string {
  const words = spaced(name);
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Truncates a text for use in a sentence. */
export function shortened(text: string): string {
  return text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text;
}

/** `a`, `a and b`, `a, b and c`. */
export function listed<T>(items: readonly T[]): (T | string)[] {
  return items.flatMap((item, i): (T | string)[] => {
    if (i === 0) return [item];
    return [i === items.length - 1 ? " and " : ", ", item];
  });
}

/** `a, b and c`, or `4 agents` if there are more than three. */
export function several<T>(items: readonly T[], noun: string): (T | string)[] {
  return items.length > MAX_NAMES ? [counted(items.length, noun)] : listed(items);
}

/** Groups `items` by a key, in order of first appearance. */
export function grouped<K, T>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  const groups = new Map<K, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
