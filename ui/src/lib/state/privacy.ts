// Wording for what the node keeps from a reader that may not run a program.

import type { CommandFault } from "$lib/ipc/backend";

import { deviceReason } from "./deviceRole.svelte";

/** Returns `true` if the reader lacks the right, so that asking again is of no use. */
export const isRefusal = ({ code }: CommandFault): boolean =>
  code === "forbidden" || code === "forbidden_to_device";

/** Returns the sentence that stands in for `part` of an agent or job, such as "its log". */
export const privateSentence = (part: string): string =>
  deviceReason() === null
    ? `Only computers that may run it can see ${part}.`
    : `Only computers that may run it, and devices that are paired as Admin, can see ${part}.`;
