// Name and rights of this browser, if it is a paired device.

import { isOnOtherDevice, readDevice } from "$lib/ipc/device";

import { repeat } from "./repeat";

/** Polling interval; the role of a device changes only when it is paired again. */
const POLL_MS = 60_000;

let isAdmin = $state(false);
let name = $state<string | null>(null);

/** Returns the name of this device; null on the computer itself. */
export const deviceName = (): string | null => name;

/** Polls the role of a paired device. Returns a function that stops polling. */
export function followDeviceRole(): (() => void) | undefined {
  if (!isOnOtherDevice()) return undefined;

  return repeat(POLL_MS, readDevice, (device) => {
    if (device === null) return;
    name = device.name;
    isAdmin = device.role === "admin";
  });
}

/** Returns the reason why this device may not do more than a responder, or null. */
export const deviceReason = (): string | null =>
  isOnOtherDevice() && !isAdmin ? "Requires a device that is paired as Admin." : null;
