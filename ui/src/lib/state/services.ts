// Commands for one service of a stack.

import type { ServiceAction } from "$lib/ipc/bindings";

import { runCommand } from "./commands";

const OUTCOMES = {
  start: "Started",
  stop: "Stopped",
  restart: "Restarted",
} as const satisfies Record<ServiceAction, string>;

/** Starts, stops or restarts a service; the undo of a stop starts it again. */
export function actOnService(
  name: string,
  service: string,
  action: ServiceAction,
): Promise<boolean> {
  const undo = action === "stop" ? () => actOnService(name, service, "start") : undefined;
  return runCommand(
    `${OUTCOMES[action]} ${service}`,
    "stack.service",
    { name, service, action },
    undo,
  );
}
