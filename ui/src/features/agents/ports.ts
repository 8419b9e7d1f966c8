// Consent of a computer to the TCP ports of agents whose programs it does not run.

import { accessOf, servicesOf } from "$lib/format/project";
import type { AgentView, NodeView, Runtime } from "$lib/ipc/bindings";

/** Returns the key of the label by which a computer asks for a port. */
export const portLabel = (port: number) => `tcp-${port}`;

/** Returns the TCP ports and published numbers of `agent` that `computer` opens only on request. */
export function portsOnRequest(
  agent: Pick<AgentView, "owner" | "runtime" | "ports">,
  computer: Pick<NodeView, "id" | "role" | "programs">,
): number[] {
  const isAccepted =
    agent.owner === computer.id ||
    computer.programs === "cluster" ||
    (computer.programs === "confined" && isIsolated(agent.runtime));
  if (isAccepted || computer.role === "observer") return [];
  return agent.ports.flatMap(({ protocol, number, published }) => {
    const opened = protocol === "tcp" ? number : (published ?? null);
    return opened === null ? [] : [opened];
  });
}

/** Returns `true` for a container or a confined program that gets no path of its computer. */
function isIsolated(runtime: Runtime): boolean {
  if (runtime.kind === "project")
    return servicesOf(runtime).every(([, service]) => accessOf(service).length === 0);
  if (runtime.kind !== "program" || !runtime.confinement) return false;
  const { read, write } = runtime.confinement;
  return runtime.folder === undefined && read.length + write.length === 0;
}
