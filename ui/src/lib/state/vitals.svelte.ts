// Recent CPU, GPU and network load of each computer: the node's history, continued by live values.

import { untrack } from "svelte";

import { freshness } from "$lib/format/node";
import type { HeatView, Metric, NodeView } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { tryCommand } from "./commands";
import { link } from "./link.svelte";

/** Number of samples of a sparkline. */
export const SAMPLE_COUNT = 45;
const STEP_S = 2;

/** Oldest first; null: not measured. */
export type Samples = readonly (number | null)[];
type Vital = "cpu" | "gpu" | "network";

/** Metrics whose sum is the history of a vital. */
const METRICS = {
  cpu: ["cpu"],
  gpu: ["gpu_load"],
  network: ["network_in", "network_out"],
} as const satisfies Record<Vital, readonly Metric[]>;
const VITALS = Object.keys(METRICS) as Vital[];

let history = $state.raw<ReadonlyMap<string, Samples>>(new Map());

export function samplesOf(node: string, vital: Vital): Samples {
  return history.get(`${node} ${vital}`) ?? [];
}

/** Returns the load of the CPUs and of the busiest GPU in percent, and the bytes per second. */
export function readVitals(node: NodeView): Record<Vital, number | null> {
  const gpuLoads = node.gpus?.flatMap(({ percent }) => percent ?? []) ?? [];
  return {
    cpu: node.cpus > 0 ? Math.min(100, node.cpu_percent / node.cpus) : null,
    gpu: gpuLoads.length > 0 ? Math.max(...gpuLoads) : null,
    network: node.network_bytes_per_s ?? null,
  };
}

/** Samples all computers while the window is visible. Returns a function that stops sampling. */
export function followVitals(): () => void {
  const restart = () => {
    history = new Map();
    if (!document.hidden) for (const vital of VITALS) void loadHistory(vital);
  };
  untrack(restart);
  const timer = setInterval(takeSamples, STEP_S * 1_000);
  document.addEventListener("visibilitychange", restart);
  return () => {
    clearInterval(timer);
    document.removeEventListener("visibilitychange", restart);
  };
}

function takeSamples(): void {
  if (document.hidden) return;
  const next = new Map<string, Samples>();
  for (const node of cluster.nodes) {
    const isFresh = link().kind === "live" && freshness(node.state) === "fresh";
    const values = readVitals(node);
    for (const vital of VITALS) {
      const earlier = samplesOf(node.id, vital).slice(1 - SAMPLE_COUNT);
      next.set(`${node.id} ${vital}`, [...earlier, isFresh ? values[vital] : null]);
    }
  }
  history = next;
}

async function loadHistory(vital: Vital): Promise<void> {
  if (cluster.nodes.every((node) => readVitals(node)[vital] === null)) return;
  const range = { span_s: SAMPLE_COUNT * STEP_S, step_s: STEP_S };
  const results = await Promise.all(
    METRICS[vital].map((metric: Metric) => tryCommand("metrics.heat", { metric, ...range })),
  );
  const heats = results.flatMap((result) => (result.ok ? [result.value] : []));
  if (heats.length < results.length) return;
  const next = new Map(history);
  for (const { id } of cluster.nodes) {
    const parts = heats.map((heat) => resample(heat, id));
    const sums = parts.reduce((sum, part) =>
      sum.map((value, i) => (value === null || part[i] == null ? null : value + part[i])),
    );
    // The newest step is still open, and may have no sample yet.
    const end = sums.findLastIndex((value) => value !== null) + 1;
    if (end > 0) next.set(`${id} ${vital}`, sums.slice(0, Math.max(end, SAMPLE_COUNT - 2)));
  }
  history = next;
}

/** Returns the last values of a node in steps of {@link STEP_S}; the node may choose longer steps. */
function resample({ rows, step_s }: HeatView, node: string): Samples {
  const values = rows.find((row) => row.node === node)?.values ?? [];
  return Array.from({ length: SAMPLE_COUNT }, (_, i) => {
    const stepsAgo = Math.floor(((SAMPLE_COUNT - 1 - i) * STEP_S) / step_s);
    return values[values.length - 1 - stepsAgo] ?? null;
  });
}
