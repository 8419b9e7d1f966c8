// Links between all members, as each of them measures its own.

import type { NodeLinks } from "$lib/ipc/bindings";

import { ask } from "./commands";
import { repeat } from "./repeat";

/** Polling interval. A round trip is the median of a minute, and changes slowly. */
const POLL_MS = 5_000;

let reports = $state.raw<ReadonlyMap<string, NodeLinks>>(new Map());

/** Returns the links of the member `node`; undefined until loaded, or if it did not respond. */
export function linksOf(node: string): NodeLinks | undefined {
  return reports.get(node);
}

/** Starts polling. Returns a function that stops it. */
export function followLinks(): () => void {
  return repeat(
    POLL_MS,
    () => ask("node.links", {}),
    (answer) => {
      if (answer.ok) reports = new Map(answer.value.map((report) => [report.node, report]));
    },
  );
}
