// Roles of paired devices.

import type { DeviceRole } from "$lib/ipc/bindings";

export const DEVICE_ROLES = {
  observer: { label: "Observer", hint: "Sees computers, agents, their logs and settings." },
  responder: {
    label: "Responder",
    hint: "Also answers questions, bids, dismisses problems, and stops and restarts agents.",
  },
  operator: {
    label: "Operator",
    hint: "Can also run any program, which gives it the same access to this computer as you.",
  },
} satisfies Record<DeviceRole, { label: string; hint: string }>;
