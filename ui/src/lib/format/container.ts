// State and load of a Compose project or a single container that Covey does not run.

import type { ContainerGroup } from "$lib/ipc/bindings";

import { formatCpuShare, formatMetric } from "./metric";

export function describeState({ is_stack, running, containers }: ContainerGroup): string {
  if (running === 0) return "Stopped";
  return is_stack ? `${running} of ${containers} running` : "Running";
}

/** Describes the load, as far as it is measured. */
export function describeUsage({ running, cpu_percent, memory_bytes }: ContainerGroup): string {
  if (running === 0) return "Stopped";
  return [
    ...(cpu_percent === null ? [] : [`${formatCpuShare(cpu_percent)} CPU`]),
    ...(memory_bytes === null ? [] : [formatMetric("bytes", memory_bytes)]),
  ].join(", ");
}
