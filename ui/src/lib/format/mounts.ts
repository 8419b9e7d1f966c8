// Classes of mounts in plain words.

import type { MountClass } from "$lib/ipc/bindings";

export const MOUNT_CLASSES = {
  data: { label: "Data", hint: "Gets snapshots, and follows the stack to another computer." },
  shared: {
    label: "Shared",
    hint: "The other stack's snapshots have these files, and both stacks fail over together.",
  },
  network_share: {
    label: "Network share",
    hint: "No snapshots. The stack can fail over to a computer with the same share. If the network splits, both may write there.",
  },
  stays_here: { label: "Stays here", hint: "No snapshots, and the stack can't fail over." },
  system: { label: "System", hint: "Each computer uses its own version of this path." },
} as const satisfies Record<MountClass, { label: string; hint: string }>;

/** Returns the mounts with those of the system last, since they hold none of the user's files. */
export const systemLast = <Mount extends { class: MountClass }>(
  mounts: readonly Mount[],
): Mount[] =>
  mounts.toSorted((a, b) => Number(a.class === "system") - Number(b.class === "system"));
