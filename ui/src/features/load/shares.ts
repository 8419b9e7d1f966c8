// What kept a computer busy: the rows of its table, which are also the layers of its charts.

import type { ComputerLoad, Workload } from "$lib/ipc/bindings";

type Values = (number | null)[];

/** Number of colours for layers. */
export const MAX_LAYERS = 6;
/** Layers that are chosen by their CPU time. The others are chosen by their memory. */
const CPU_LAYERS = 4;
/** Layers for programs that Covey did not start, which must not crowd out the agents. */
const PROGRAM_LAYERS = 2;
/** Smallest share of the CPUs or of the memory that is shown, in percent. */
export const MIN_PERCENT = 0.1;
/** Part of the load of a computer from which a workload is named as its cause. */
const MIN_CAUSE_SHARE = 0.25;

export const meanCpu = ({ series }: ComputerLoad): number | null =>
  series.find(({ metric }) => metric === "cpu")?.summary?.mean ?? null;

/** Returns the workloads that used much CPU time, followed by those with much memory. */
export function notableWorkloads({ workloads }: ComputerLoad): Workload[] {
  const minor = workloads.filter(({ kind }) => kind === "program").slice(PROGRAM_LAYERS);
  const busy = workloads
    .filter((workload) => (workload.cpu_percent ?? 0) >= MIN_PERCENT && !minor.includes(workload))
    .slice(0, CPU_LAYERS);

  const large = workloads
    .filter(({ memory }) => memory.some((percent) => (percent ?? 0) >= MIN_PERCENT))
    .sort((a, b) => (b.memory_bytes ?? 0) - (a.memory_bytes ?? 0));
  return [...new Set([...busy, ...large])].slice(0, MAX_LAYERS);
}

/** Returns the share of the CPUs that the notable workloads leave unexplained, in percent. */
export const remainingCpu = (computer: ComputerLoad): number =>
  notableWorkloads(computer).reduce(
    (left, { cpu_percent }) => left - (cpu_percent ?? 0),
    meanCpu(computer) ?? 0,
  );

/** Returns the upper edge of each layer. Shared memory counts twice, so `total` is the limit. */
export function stack(layers: readonly Values[], total: Values): Values[] {
  let edge: Values = [];
  return layers.map((layer) => {
    edge = total.map((limit, step) =>
      limit === null ? null : Math.min(limit, (edge[step] ?? 0) + (layer[step] ?? 0)),
    );
    return edge;
  });
}

/** Names the busiest workload, with its share of the CPUs, if it explains much of the load. */
export function causeOf(computer: ComputerLoad): { name: string; percent: number } | null {
  const [first] = computer.workloads;
  const percent = first?.cpu_percent ?? 0;
  if (!first || percent < Math.max(1, MIN_CAUSE_SHARE * (meanCpu(computer) ?? 0))) return null;

  return { name: first.kind === "agent" ? first.name : `the ${first.kind} ${first.name}`, percent };
}
