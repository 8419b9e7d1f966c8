// Parameters for a batch of numbered tasks.

import { jsonFault } from "$lib/format/fault";

const NUMBER = "{n}";

export type Copies = { ok: true; params: readonly unknown[] } | { ok: false; fault: string };

/**
 * Parses the JSON parameters for `times` tasks. `{n}` is replaced by the number of each task, from
 * 1.
 */
export function copies(text: string, times: number): Copies {
  const written = text.trim() === "" ? "null" : text;
  try {
    if (!written.includes(NUMBER)) {
      const one: unknown = JSON.parse(written);
      return { ok: true, params: Array.from({ length: times }, () => one) };
    }
    const params = Array.from({ length: times }, (_, i): unknown =>
      JSON.parse(written.replaceAll(NUMBER, String(i + 1))),
    );
    return { ok: true, params };
  } catch (error) {
    return { ok: false, fault: jsonFault(written, error) };
  }
}
