// Commands that the node rejected because they would lose data. The user may force them.

import type { CommandFault } from "$lib/ipc/backend";

export type ForcePrompt = {
  /** Title of the command. */
  title: string;
  /** Data that would be lost or stranded, as sentences. */
  risks: readonly string[];
  answer: (forced: boolean) => void;
};

let activePrompt = $state.raw<ForcePrompt>();

export const forcePrompt = (): ForcePrompt | undefined => activePrompt;

/** Returns `true` if the user forces the rejected command. */
export function askToForce(title: string, { fields }: CommandFault): Promise<boolean> {
  activePrompt?.answer(false);
  const risks = Array.isArray(fields["risks"]) ? fields["risks"].map(String) : [];
  return new Promise((resolve) => {
    const answer = (forced: boolean) => {
      activePrompt = undefined;
      resolve(forced);
    };
    activePrompt = { title, risks, answer };
  });
}
