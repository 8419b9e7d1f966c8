// Commands about the versions of an agent.

import type { SpecDraft } from "$lib/ipc/protocol";

import { runCommand, tryCommand } from "./commands";
import { updating } from "./outcome";

export const readVersions = (name: string) => tryCommand("agent.history", { name });

/** Gives an agent a new version, and reports `done` once that has passed its trial. */
export const updateAgent = (spec: SpecDraft, done: string): Promise<boolean> =>
  runCommand(updating(spec.name, done), "agent.update", { spec });

export const rollBack = (name: string, version: number): Promise<boolean> =>
  runCommand(updating(name, `Rolled ${name} back to version ${version}`), "agent.rollback", {
    name,
    version,
  });

/** Returns an agent to a version, and to the data that this version left. */
export const rollBackWithData = (name: string, version: number): Promise<boolean> =>
  runCommand(
    updating(name, `Rolled ${name} and its data back to version ${version}`),
    "agent.rollback",
    {
      name,
      version,
      with_data: true,
    },
  );
