// From key presses to actions: sequences such as `g a`, and chords such as `mod+k`.

export type Binding = { id: string; keys: string };

/** Timeout between the keys of a sequence. */
const SEQUENCE_TIMEOUT_MS = 900;

/** Formats a key press as in a binding. `mod` is ⌘ on a Mac and Ctrl elsewhere. */
export function formatKeyPress(event: {
  key: string;
  ctrlKey: boolean;
  metaKey: boolean;
  altKey: boolean;
  shiftKey: boolean;
}): string {
  const mod = event.ctrlKey || event.metaKey;
  const key = event.key.length === 1 && !mod ? event.key : event.key.toLowerCase();
  if (mod) return `mod+${event.shiftKey ? "shift+" : ""}${key}`;
  return event.altKey ? `alt+${key}` : key;
}

/** Returns `true` if `keys` has no modifier, and so must not fire in a text field. */
export function isPlain(keys: string): boolean {
  return !keys.startsWith("mod+") && !keys.startsWith("alt+");
}

/** Matches key presses against bindings. */
export class KeyReader {
  #prefix: string[] = [];
  #lastPressAt = 0;

  /**
   * Returns the binding that `press` completes, `"more"` for a prefix of a binding, or undefined.
   */
  read(press: string, at: number, bindings: readonly Binding[]): Binding | "more" | undefined {
    if (at - this.#lastPressAt > SEQUENCE_TIMEOUT_MS) this.#prefix = [];
    this.#lastPressAt = at;
    const sequence = [...this.#prefix, press].join(" ");
    const match = bindings.find((binding) => binding.keys === sequence);
    if (match !== undefined) {
      this.#prefix = [];
      return match;
    }
    if (bindings.some((binding) => binding.keys.startsWith(`${sequence} `))) {
      this.#prefix.push(press);
      return "more";
    }
    // The key does not continue the prefix, so retry it as the start of a new sequence.
    const hadPrefix = this.#prefix.length > 0;
    this.#prefix = [];
    return hadPrefix ? this.read(press, at, bindings) : undefined;
  }
}
