// Container names, networks and published ports of a stack, as Docker shows them.

import { servicesOf } from "$lib/format/project";
import type { PortBinding, Project, ProjectService } from "$lib/ipc/bindings";

/** Returns one row for each service; none for a stack whose names are private. */
export function networkRows(project: Project) {
  const stack = project.compose_name;
  if (stack === undefined) return [];

  return servicesOf(project).map(([name, service]) => ({
    container: service.container_name ?? service.adopted?.name ?? `${stack}-${name}-1`,
    networks: networksOf(stack, project, service),
    ports: (service.bindings ?? []).map(formatBinding),
  }));
}

function networksOf(
  stack: string,
  project: Project,
  { network, networks }: ProjectService,
): string[] {
  if (typeof network === "object") {
    return [`through ${"service" in network ? network.service : network.container}`];
  }
  if (network !== "project") return [network];

  return Object.keys(networks ?? { default: null }).map((key) => {
    const definition = project.networks?.[key];
    if (definition?.external) return `${definition.name ?? key} (external)`;
    return `${definition?.name ?? `${stack}_${key}`}${definition?.internal ? " (internal)" : ""}`;
  });
}

function formatBinding({ address, number, target, further, protocol }: PortBinding): string {
  const range = (first: number) => (further === 0 ? `${first}` : `${first}–${first + further}`);
  const port = number === null ? "any port" : range(number);
  const place = address === null ? port : `${port} at ${address}`;
  return `${place} → ${range(target)}${protocol === "tcp" ? "" : `/${protocol}`}`;
}
