// Parameters for a batch of numbered tasks.

import { jsonFault } from "$lib/format/fault";

const NUMBER_PLACEHOLDER = "{n}";

export type Copies = { ok: true; params: readonly unknown[] } | { ok: false; fault: string };

/**
 * Parses the JSON parameters for `times` tasks. `{n}` is replaced by the number of each task, from
 * 1.
 */
export function parseBatchParams(text: string, times: number): Copies {
  const json = text.trim() === "" ? "null" : text;
  try {
    if (!json.includes(NUMBER_PLACEHOLDER)) {
      const sharedParams: unknown = JSON.parse(json);
      return { ok: true, params: Array.from({ length: times }, () => sharedParams) };
    }
    const params = Array.from({ length: times }, (_, i): unknown =>
      JSON.parse(json.replaceAll(NUMBER_PLACEHOLDER, String(i + 1))),
    );
    return { ok: true, params };
  } catch (error) {
    return { ok: false, fault: jsonFault(json, error) };
  }
}
