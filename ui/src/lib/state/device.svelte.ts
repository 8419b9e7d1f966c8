// Rights of this browser, if it is a paired device.

import { isOnOtherDevice } from "$lib/ipc/device";

import { tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval; the role of a device changes only when it is paired again. */
const POLL_MS = 60_000;

// A device does not know its own name, so it can only tell that no device is an operator.
let mayBeOperator = $state(true);

/** Polls the roles on a paired device. Returns a function that stops polling. */
export function followDeviceRoles(): (() => void) | undefined {
  if (!isOnOtherDevice()) return undefined;

  return repeat(
    POLL_MS,
    () => tryCommand("device.list", {}),
    (devices) => {
      if (devices.ok) mayBeOperator = devices.value.some(({ role }) => role === "operator");
    },
  );
}

/** Returns the reason why this device may not do more than a responder, or null. */
export const deviceReason = (): string | null =>
  mayBeOperator ? null : "Requires a device that is paired as Operator.";
