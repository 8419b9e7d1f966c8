// Reads of an agent's log beyond its live end: its runs, and all its lines.

import type { LogLine, LogPosition } from "$lib/ipc/bindings";

import { readLogs, type Result } from "./commands";

/** Maximum number of lines of one request. */
const PAGE_LINES = 1_000;
/** Maximum number of runs that are offered. */
const MAX_RUNS = 30;
/** Beginning of the line that a node writes when it has started a program or a container. */
const START_TEXT = "started as ";

export const positionOf = ({ at, node, seq }: LogLine): LogPosition => ({ at, node, seq });

export const isStart = ({ stream, text }: LogLine): boolean =>
  stream === "host" && text.startsWith(START_TEXT);

/** Returns the first line of each recent run, the oldest first. */
export async function readRuns(name: string): Promise<LogLine[]> {
  const result = await readLogs({ name, lines: MAX_RUNS, search: START_TEXT });
  return result.ok ? result.value.lines.filter(isStart) : [];
}

/** Reads all retained lines, the oldest first, and the nodes that did not answer. */
export async function readWholeLog(
  name: string,
): Promise<Result<{ lines: LogLine[]; silent: string[] }>> {
  const pages: LogLine[][] = [];
  const silent = new Set<string>();
  let before: LogPosition | undefined;
  // A short page is not the end: a node also limits a page by its size in bytes.
  while (true) {
    const result = await readLogs({ name, lines: PAGE_LINES, ...(before && { before }) });
    if (!result.ok) return result;
    for (const node of result.value.silent) silent.add(node);
    const [first] = result.value.lines;
    if (first === undefined)
      return { ok: true, value: { lines: pages.flat(), silent: [...silent] } };
    pages.unshift(result.value.lines);
    before = positionOf(first);
  }
}
