// Parsing of shortcuts such as `g a`, `mod+k` and `+`.

/** Returns the keys in order. A plus sign that stands alone or last is a key. */
export function keysOf(shortcut: string): { key: string; chord: boolean }[] {
  return shortcut.split(" ").flatMap((press) => {
    const keys = press.split(/\+(?=.)/).filter((key) => key !== "");
    return keys.map((key) => ({ key, chord: keys.length > 1 }));
  });
}
