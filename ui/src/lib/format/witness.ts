// Labels for the witness of a node.

import type { Witness } from "$lib/ipc/bindings";

export const WITNESSES = {
  router: {
    label: "Router",
    meaning:
      "Takes over when the other computer stops responding, as long as the router still replies.",
  },
  link: {
    label: "Network link",
    meaning:
      "No router replies. Takes over when the other computer stops responding, as long as its own network connection is up.",
  },
  none: {
    label: "None",
    meaning:
      "Direct cable or virtual network. If a computer is lost, its agents without data start after a minute, and those with data wait for you.",
  },
} as const satisfies Record<Witness, { label: string; meaning: string }>;
