// What kept a computer busy: the rows of its table, which are also the layers of two charts.

import type { ComputerLoad, Workload } from "$lib/ipc/bindings";

type Values = (number | null)[];

/** Colour of a layer: the name of a token, and how strongly it covers the surface. */
export type Shade = { role: string; strength: number };
/** Part of a stacked chart, with its upper edge. */
export type Layer = { edge: Values; shade: Shade };

/** Number of colours for layers. Each is used in full and in pale, and then they repeat. */
const COLOURS = 6;
const PALE = 0.5;
const REST_SHADE: Shade = { role: "line-strong", strength: 1 };
/** Part of the load of a computer from which a workload is named as its cause. */
const MIN_CAUSE_SHARE = 0.25;

export const keyOf = ({ kind, name }: Pick<Workload, "kind" | "name">) => `${kind} ${name}`;

export const meanCpu = ({ series }: ComputerLoad): number | null =>
  series.find(({ metric }) => metric === "cpu")?.summary?.mean ?? null;

const restLast = (a: Workload, b: Workload) =>
  Number(a.kind === "rest") - Number(b.kind === "rest");

/**
 * Returns the agents, containers and jobs, by the sum of their shares of the CPU time and of the
 * memory that they all use. Other programs are left out: they are measured only while they are busy.
 */
export function rankedWorkloads({ workloads }: ComputerLoad): Workload[] {
  const listed = workloads.filter(({ kind }) => kind !== "program");
  const shareOf = (field: "cpu_percent" | "memory_bytes") => {
    const total = listed.reduce((sum, workload) => sum + (workload[field] ?? 0), 0);
    return (workload: Workload) => (total > 0 ? (workload[field] ?? 0) / total : 0);
  };
  const [cpu, memory] = [shareOf("cpu_percent"), shareOf("memory_bytes")];

  return listed.sort((a, b) => restLast(a, b) || cpu(b) + memory(b) - cpu(a) - memory(a));
}

/** Returns the same workloads with their colours, by their memory, whose order rarely changes. */
export const shadedWorkloads = (computer: ComputerLoad): { workload: Workload; shade: Shade }[] =>
  rankedWorkloads(computer)
    .sort((a, b) => restLast(a, b) || (b.memory_bytes ?? 0) - (a.memory_bytes ?? 0))
    .map((workload, index) => {
      const strength = index % (2 * COLOURS) < COLOURS ? 1 : PALE;
      const shade = { role: `layer-${index % COLOURS}`, strength };
      return { workload, shade: workload.kind === "rest" ? REST_SHADE : shade };
    });

/** Stacks parts, lowest first. A step in which none of them was measured stays a gap. */
export function stack(parts: readonly { values: Values; shade: Shade }[]): Layer[] {
  const steps = parts[0]?.values ?? [];
  let edge: Values = steps.map((_, step) =>
    parts.some(({ values }) => (values[step] ?? null) !== null) ? 0 : null,
  );
  return parts.map(({ values, shade }) => {
    edge = edge.map((below, step) => (below === null ? null : below + (values[step] ?? 0)));
    return { edge, shade };
  });
}

/** Names the busiest workload, with its share of the CPUs, if it explains much of the load. */
export function causeOf(computer: ComputerLoad): { name: string; percent: number } | null {
  const first = computer.workloads.find(({ kind }) => kind !== "rest");
  const percent = first?.cpu_percent ?? 0;
  if (!first || percent < Math.max(1, MIN_CAUSE_SHARE * (meanCpu(computer) ?? 0))) return null;

  return { name: first.kind === "agent" ? first.name : `the ${first.kind} ${first.name}`, percent };
}
