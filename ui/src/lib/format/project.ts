// Projects: states of their services, and what ties them to a computer.

import type { Project, ProjectService, Runtime, ServicePhase } from "$lib/ipc/bindings";

import type { Tone } from "./agent";

export const SERVICE_PHASES = {
  waiting: { label: "Waiting", tone: "idle" },
  starting: { label: "Starting", tone: "moving" },
  running: { label: "Running", tone: "ok" },
  unhealthy: { label: "Unhealthy", tone: "bad" },
  backing_off: { label: "Restarting", tone: "warn" },
  finished: { label: "Finished", tone: "idle" },
  stopped: { label: "Stopped", tone: "idle" },
} as const satisfies Record<ServicePhase, { label: string; tone: Tone }>;

/** Returns the services with their names. */
export const servicesOf = (project: Project): [string, ProjectService][] =>
  Object.entries(project.services);

/** Returns the service of a single container; `undefined` for all other runtimes. */
export const standaloneService = (runtime: Runtime): ProjectService | undefined =>
  runtime.kind === "project" && runtime.standalone ? Object.values(runtime.services)[0] : undefined;

/** Returns the text with which the log lines of a service begin. */
export const logPrefix = (service: string): string => `[${service}]`;

/** Returns the folders and external volumes of a project, which do not move with it. */
export function localVolumes(project: Project): string[] {
  // The services that run only at home never miss their mounts.
  const volumes = servicesOf(project)
    .filter(([name]) => project.home_services?.includes(name) !== true)
    .flatMap(([, service]) => service.volumes);
  const sources = new Set(volumes.map((volume) => volume.split(":")[0] ?? ""));
  return [...sources].filter((source) => {
    const record = project.mounts?.[source];
    if (record) return record.class === "stays_here";
    return source.startsWith("/") || project.external_volumes.includes(source);
  });
}

/** Names what a service gets of its computer; empty for an isolated one. */
export function accessOf({ privileges, network, volumes }: ProjectService): string[] {
  const folders = volumes.filter((volume) => volume.startsWith("/"));
  return [
    ...(privileges.privileged ? ["all rights"] : []),
    ...(privileges.host_pid ? ["its processes"] : []),
    ...(network === "host" ? ["its network"] : []),
    ...(privileges.gpus === null ? [] : ["GPU"]),
    ...privileges.devices.map((device) => device.split(":")[0] ?? device),
    ...privileges.cap_add,
    ...privileges.security_opt.filter((option) => !option.startsWith("no-new-privileges")),
    ...folders.map((folder) => folder.split(":")[0] ?? folder),
  ];
}
