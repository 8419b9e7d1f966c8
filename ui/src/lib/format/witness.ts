// Labels for the witness of a node.

import type { Witness } from "$lib/ipc/bindings";

export const WITNESSES = {
  router: {
    label: "Router",
    meaning: "Takes over from a silent computer while the router replies.",
  },
  link: {
    label: "Network link",
    meaning: "No router replies. Takes over from a silent computer while its own link is up.",
  },
  none: {
    label: "None",
    meaning:
      "Direct cable or virtual network. If a computer is lost, its agents without data start after a minute, and those with data wait for you.",
  },
} as const satisfies Record<Witness, { label: string; meaning: string }>;
