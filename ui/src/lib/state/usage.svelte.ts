// Memory of the agents of one computer.

import { tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval, equal to that of the charts on the page Load. */
const POLL_MS = 5_000;
const MIB = 1_048_576;

let usage = $state.raw<{ node: string; mib: number }>();

/** Memory of all programs of agents on `node` in MiB; undefined: none was measured. */
export function agentMemoryOf(node: string): number | undefined {
  return usage?.node === node ? usage.mib : undefined;
}

/** Starts polling. Returns a function that stops it. */
export function followUsage(node: string): () => void {
  return repeat(
    POLL_MS,
    () => tryCommand("metrics.now", { node }),
    (result) => {
      if (!result.ok) return;
      const agentBytes = result.value.flatMap(({ values }) =>
        values.filter(({ metric }) => metric === "agent_memory").map(({ value }) => value),
      );
      const sum = agentBytes.reduce((sum, value) => sum + value, 0);
      usage = agentBytes.length === 0 ? undefined : { node, mib: sum / MIB };
    },
  );
}
