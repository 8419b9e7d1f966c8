// Links between all members, as measured by each member.

import type { NodeLinks } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval. The round-trip time is a median over a minute, and so changes slowly. */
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
    () => tryCommand("node.links", {}),
    (result) => {
      if (result.ok) reports = new Map(result.value.map((report) => [report.node, report]));
    },
  );
}
