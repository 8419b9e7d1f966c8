// Memory of the agents of one computer.

import { ask } from "./commands";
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
    () => ask("metrics.now", { node }),
    (answer) => {
      if (!answer.ok) return;
      const used = answer.value.flatMap(({ values }) =>
        values.filter(({ metric }) => metric === "agent_memory").map(({ value }) => value),
      );
      const sum = used.reduce((sum, value) => sum + value, 0);
      usage = used.length === 0 ? undefined : { node, mib: sum / MIB };
    },
  );
}
