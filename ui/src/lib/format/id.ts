// Formatting and ordering of ids and names.

/** Formats a whole key in groups of four, for comparison by eye. */
export function fingerprint(id: string): string {
  return id.match(/.{1,4}/g)?.join(" ") ?? id;
}

/** Splits a pairing code into two groups: `123456` → `123 456`. */
export function codeDigits(digits: string): string {
  return digits.replace(/^(\d{3})(\d{3})$/, "$1 $2");
}

const NAME_PATTERN = /^(?:[a-z0-9][a-z0-9._-]*\/)?[a-z0-9][a-z0-9._-]*$/;

/** Validates the name of an agent. Returns the error, or undefined. */
export function nameFault(text: string): string | undefined {
  if (text === "") return "Enter a name.";
  if (text.length > 64) return "At most 64 characters.";
  if (!NAME_PATTERN.test(text))
    return "Use a–z, 0–9, '.', '_' and '-', with at most one '/' in between.";
  return undefined;
}

const sortKeyCache = new Map<string, string>();
/** Maximum cached names; beyond it the cache is cleared. */
const MAX_KEYS = 50_000;

/**
 * Compares names in natural order: `echo-2` before `echo-10`. Uses cached sort keys, because
 * `Intl.Collator` takes fifty times as long.
 */
export function byName(a: string, b: string): number {
  const x = sortKey(a);
  const y = sortKey(b);
  return x < y ? -1 : x > y ? 1 : 0;
}

function sortKey(name: string): string {
  const cachedKey = sortKeyCache.get(name);
  if (cachedKey !== undefined) return cachedKey;
  if (sortKeyCache.size >= MAX_KEYS) sortKeyCache.clear();
  const key = name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(12, "0"));
  sortKeyCache.set(name, key);
  return key;
}

/** Validates the name of a secret. Returns the error, or undefined. */
export function secretNameFault(text: string): string | undefined {
  if (/(?:^|\/)COVEY_/.test(text)) return "Names that begin with COVEY_ are reserved.";
  return /^(?:[a-z\d][a-z\d._-]*\/){0,2}[A-Za-z_]\w{0,63}$/.test(text)
    ? undefined
    : "Use letters, digits and _, as in API_TOKEN.";
}
