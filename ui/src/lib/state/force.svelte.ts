// Commands that the node rejected because they would lose data. The user may force them.

import type { CommandFault } from "$lib/ipc/backend";

export type Forcing = {
  /** Title of the command. */
  title: string;
  /** Data that would be lost or stranded, as sentences. */
  risks: readonly string[];
  answer: (forced: boolean) => void;
};

let open = $state.raw<Forcing>();

export const forcing = (): Forcing | undefined => open;

/** Returns `true` if the user forces the rejected command. */
export function askToForce(title: string, { fields }: CommandFault): Promise<boolean> {
  open?.answer(false);
  const risks = Array.isArray(fields["risks"]) ? fields["risks"].map(String) : [];
  return new Promise((resolve) => {
    const answer = (forced: boolean) => {
      open = undefined;
      resolve(forced);
    };
    open = { title, risks, answer };
  });
}
