// Output before the failure of an agent. Its status has only the cause, and not everyone may read
// its log.

import { backend } from "$lib/ipc/client";

/** Returns the last lines before the latest failure; none if the log can't be read. */
export async function readLastOutput(name: string): Promise<string[]> {
  try {
    const { lines } = await backend().call("agent.logs", { name, last_failure: true });
    return lines.map(({ text }) => text);
  } catch {
    return [];
  }
}

/** Returns the last of those lines as a quote that continues a sentence, or an empty text. */
export async function quoteLastOutput(name: string): Promise<string> {
  const line = (await readLastOutput(name)).findLast((line) => line.trim() !== "");
  return line === undefined ? "" : `: “${line.trim()}”`;
}
