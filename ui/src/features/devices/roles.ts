// Roles of paired devices.

import type { DeviceRole } from "$lib/ipc/bindings";

export const DEVICE_ROLES = {
  observer: {
    label: "Observer",
    hint: "Sees computers, agents and settings, but no commands, variables or logs.",
  },
  responder: {
    label: "Responder",
    hint: "Also answers questions, bids, dismisses problems, and stops and restarts agents.",
  },
  admin: {
    label: "Admin",
    hint: "Can do everything that you can do on this computer, such as running any program.",
  },
} satisfies Record<DeviceRole, { label: string; hint: string }>;
