// Single containers, which a specification states as a project of one service.

import { standaloneService } from "$lib/format/project";
import type { Port, ProjectService, Runtime } from "$lib/ipc/bindings";
import type { SpecDraft } from "$lib/ipc/protocol";

/** Name of the service of a single container. */
const SERVICE_NAME = "main";

/** Values that `covey start --image` gives a service. */
const DEFAULT_SERVICE: ProjectService = {
  image: "",
  digest: null,
  entrypoint: [],
  command: [],
  env: {},
  secrets: [],
  user: null,
  folder: null,
  volumes: [],
  tmpfs: [],
  read_only: false,
  network: "bridge",
  hostname: null,
  extra_hosts: [],
  dns: [],
  ports: [],
  depends_on: {},
  health: {
    test: ["NONE"],
    every_ms: null,
    timeout_ms: null,
    failures: null,
    start_period_ms: null,
  },
  restart: "temporary",
  stop_signal: null,
  stop_ms: null,
  init: false,
  memory_mib: null,
  cpu_millis: null,
  shm_mib: null,
  ulimits: {},
  labels: {},
  privileges: {
    privileged: false,
    host_pid: false,
    cap_add: [],
    cap_drop: [],
    security_opt: [],
    group_add: [],
    sysctls: {},
    devices: [],
    gpus: null,
  },
};

/** Returns the runtime of a single container. */
export function containerRuntime(
  service: Partial<ProjectService>,
  externalVolumes: string[] = [],
): Runtime {
  const services = { [SERVICE_NAME]: { ...DEFAULT_SERVICE, ...service } };
  return { kind: "project", services, external_volumes: externalVolumes, standalone: true };
}

/** Returns the ports with the numbers at which a program or a single container listens. */
export function listeningPorts({
  runtime,
  ports = [],
}: Pick<SpecDraft, "runtime" | "ports">): Port[] {
  const links = standaloneService(runtime)?.ports ?? [];
  return ports.map((port) => {
    const target = links.find(({ name }) => name === port.name)?.target;
    return { ...port, number: target ?? port.number };
  });
}

/**
 * Inverse of `listeningPorts`: links each port to the service of a single container. An HTTP port
 * gets a free number on the computer; a TCP port has one number everywhere.
 */
export function withLinkedPorts<Spec extends SpecDraft>(spec: Spec): Spec {
  const { runtime, ports = [] }: SpecDraft = spec;
  const service = standaloneService(runtime);
  if (service === undefined) return spec;

  const links = ports.map(({ name, protocol, number }) => ({
    name,
    target: protocol === "tcp" ? null : number,
  }));
  return {
    ...spec,
    runtime: { ...runtime, services: { [SERVICE_NAME]: { ...service, ports: links } } },
    ports: ports.map((port) => (port.protocol === "tcp" ? port : { ...port, number: null })),
  };
}

/** Returns `true` for a project that the form cannot edit without changing its services or ports. */
export function needsJson({ runtime, ports = [] }: SpecDraft): boolean {
  if (runtime.kind !== "project") return false;
  const service = runtime.standalone ? runtime.services[SERVICE_NAME] : undefined;
  if (service === undefined) return true;

  return ports.some(({ name, protocol, number }) => {
    const target = service.ports.find((link) => link.name === name)?.target;
    return (protocol === "tcp" ? target : number) != null;
  });
}
