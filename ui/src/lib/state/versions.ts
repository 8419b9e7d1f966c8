// Commands about the versions of an agent.

import { notifyError, runCommand, tryCommand } from "./commands";
import { notify } from "./notices.svelte";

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

/** Updates an agent to its newest images, and shows the result in a notice. */
export async function pullImages(name: string): Promise<void> {
  const result = await tryCommand("agent.pull", { name });
  if (!result.ok) notifyError(result);
  else
    notify("ok", result.value.length > 0 ? `Updating ${name}…` : `${name} has the newest images`);
}
