// CPU and memory of agents, and the memory of all agents of one computer.

import type { AgentView, MetricValue } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { tryCommand } from "./commands";
import { Expiry } from "./expiry";
import { repeat } from "./repeat";

/** Polling interval, equal to that of the charts on the page Load. */
const POLL_MS = 5_000;
const MIB = 1_048_576;

let usage = $state.raw<{ node: string; mib: number }>();
const usageExpiry = new Expiry(() => (usage = undefined));

/** Memory of all programs of agents on `node` in MiB; undefined: none was measured. */
export function agentMemoryOf(node: string): number | undefined {
  return usage?.node === node ? usage.mib : undefined;
}

/** Starts polling. Returns a function that stops it. */
export function followUsage(node: string): () => void {
  const stop = repeat(
    POLL_MS,
    () => tryCommand("metrics.now", { node }),
    (result) => {
      const agentBytes = (result.ok ? result.value : []).flatMap(({ values }) =>
        values.filter(({ metric }) => metric === "agent_memory").map(({ value }) => value),
      );
      const sum = agentBytes.reduce((sum, value) => sum + value, 0);
      usage = agentBytes.length === 0 ? undefined : { node, mib: sum / MIB };
    },
  );
  return usageExpiry.hold(stop);
}

let agentValues = $state.raw<ReadonlyMap<string, readonly MetricValue[]>>(new Map());
const agentExpiry = new Expiry(() => (agentValues = new Map()));

/**
 * Returns the CPU usage of `agents` in percent of their computers, and their memory in bytes;
 * undefined: not measured.
 */
export function usageOf(agents: readonly Pick<AgentView, "id" | "node">[]) {
  const values = agents.flatMap(({ id, node }) => agentValues.get(`${node ?? ""} ${id}`) ?? []);
  const sumOf = (name: MetricValue["metric"]) => {
    const measured = values.filter(({ metric }) => metric === name);
    return measured.length === 0 ? undefined : measured.reduce((sum, { value }) => sum + value, 0);
  };

  // The metric is in percent of one core.
  const cpu = sumOf("agent_cpu");
  const cores = cluster.nodes
    .filter(({ id }) => agents.some(({ node }) => node === id))
    .reduce((sum, { cpus }) => sum + cpus, 0);
  return {
    cpu: cpu === undefined || cores === 0 ? undefined : cpu / cores,
    memory: sumOf("agent_memory"),
  };
}

/** Polls the agents of `node`, or of all computers. Returns a function that stops polling. */
export function followAgentUsage(node?: string): () => void {
  const stop = repeat(
    POLL_MS,
    () => tryCommand("metrics.now", node === undefined ? {} : { node }),
    (result) => {
      const rows = result.ok ? result.value : [];
      agentValues = new Map(
        rows.flatMap(({ node, subject, values }) =>
          "agent" in subject ? [[`${node} ${subject.agent}`, values] as const] : [],
        ),
      );
    },
  );
  return agentExpiry.hold(stop);
}
