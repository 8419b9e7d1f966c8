// Containers that Covey does not run, polled while a page shows them.

import type { ComputerContainers } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval, equal to that at which the nodes measure containers. */
const POLL_MS = 5_000;
const NONE = { groups: [], omitted: 0 };

let computers = $state.raw<readonly ComputerContainers[]>([]);
let followers = 0;
let stopPolling: (() => void) | undefined;

/** Returns the containers of a computer; none until it has replied. */
export const containersOf = (node: string): Omit<ComputerContainers, "node"> =>
  computers.find((computer) => computer.node === node) ?? NONE;

/** Starts polling, unless another caller has. Returns a function that ends this caller's use. */
export function followContainers(): () => void {
  followers += 1;
  stopPolling ??= repeat(
    POLL_MS,
    () => tryCommand("metrics.containers", {}),
    (result) => (computers = result.ok ? result.value : []),
  );

  return () => {
    followers -= 1;
    if (followers > 0) return;
    stopPolling?.();
    stopPolling = undefined;
    computers = [];
  };
}
