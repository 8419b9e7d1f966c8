// Commands about the versions of an agent.

import { runCommand, tryCommand } from "./commands";

export const readVersions = (name: string) => tryCommand("agent.history", { name });

export const rollBack = (name: string, version: number): Promise<boolean> =>
  runCommand(`${name} returns to version ${version}`, "agent.rollback", { name, version });

/** Returns an agent to a version, and to the data that this version left. */
export const rollBackWithData = (name: string, version: number): Promise<boolean> =>
  runCommand(`${name} returns to version ${version} and its data`, "agent.rollback", {
    name,
    version,
    with_data: true,
  });
