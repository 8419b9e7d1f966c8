// Links between all members, as measured by each member.

import type { NodeLinks } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { Expiry } from "./expiry";
import { repeat } from "./repeat";

/** Polling interval. The round-trip time is a median over a minute, and so changes slowly. */
const POLL_MS = 5_000;

let reports = $state.raw<ReadonlyMap<string, NodeLinks>>(new Map());
const expiry = new Expiry(() => (reports = new Map()));

/** Returns the links of the member `node`; undefined until loaded, or if it did not respond. */
export function linksOf(node: string): NodeLinks | undefined {
  return reports.get(node);
}

/** Starts polling. Returns a function that stops it. */
export function followLinks(): () => void {
  const stop = repeat(
    POLL_MS,
    () => tryCommand("node.links", {}),
    (result) => {
      reports = new Map(result.ok ? result.value.map((report) => [report.node, report]) : []);
    },
  );
  return expiry.hold(stop);
}
