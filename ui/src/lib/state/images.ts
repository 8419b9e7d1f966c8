// Commands about the images of an agent, and logins for their registries.

import type { LogInToRegistry, UndoView, UpdatePolicy } from "$lib/ipc/bindings";

import { notifyError, runCommand, tryCommand } from "./commands";
import { notify } from "./notices.svelte";
import { reportOutcome, updating } from "./outcome";

export const readImages = (name: string) => tryCommand("agent.images", { name });

export async function checkImages(name: string): Promise<void> {
  const result = await tryCommand("agent.check_images", { name });
  if (!result.ok) notifyError(result);
}

export const setUpdates = (name: string, policy: UpdatePolicy): Promise<boolean> =>
  runCommand(`Saved how ${name} is updated`, "agent.set_updates", { name, policy });

export const undoUpdate = (name: string, { version, with_data }: UndoView): Promise<boolean> =>
  runCommand(updating(name, `Undid the update of ${name}`), "agent.rollback", {
    name,
    version,
    with_data,
  });

/** Updates an agent, or some services, to the newest images, and shows the result in a notice. */
export async function pullImages(name: string, services?: string[]): Promise<void> {
  const update = updating(name, `Updated ${name}`);
  const args = { name, ...(services && { services }) };
  const result = await tryCommand("agent.pull", args, `Pulling the images of ${name}`);

  if (!result.ok) notifyError(result);
  else if (result.value.length === 0) notify("ok", "There is no newer image");
  else void reportOutcome(update, null);
}

/** Stores the login for a registry. Returns the error, or undefined. */
export async function logIn(login: LogInToRegistry): Promise<string | undefined> {
  const result = await tryCommand("registry.login", login);
  if (!result.ok) return result.text;

  const { untested } = result.value;
  notify("ok", untested === null ? "Login saved" : `Login saved, but not tried: ${untested}`);
  return undefined;
}
