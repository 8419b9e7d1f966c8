// Columns that the user hid, by the label of their table. Stored on this device.

const STORAGE_KEY = "covey.columns";

let hidden = $state.raw<ReadonlySet<string>>(load());

const keyOf = (table: string, title: string): string => `${table}/${title}`;

export const isHidden = (table: string, title: string): boolean => hidden.has(keyOf(table, title));

/** Hides a column, or shows it again. */
export function toggleColumn(table: string, title: string): void {
  const key = keyOf(table, title);
  hidden = new Set(
    hidden.has(key) ? [...hidden].filter((hiddenKey) => hiddenKey !== key) : [...hidden, key],
  );
  localStorage.setItem(STORAGE_KEY, JSON.stringify([...hidden]));
}

function load(): ReadonlySet<string> {
  try {
    const stored: unknown = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
    return new Set(Array.isArray(stored) ? stored.map(String) : []);
  } catch {
    return new Set();
  }
}
