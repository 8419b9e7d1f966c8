// Selects the back end: IPC in the desktop app, and HTTP in a browser.

import type { Backend } from "./backend";
import { isOnOtherDevice, takeDeviceAccess } from "./device";
import { insideDesktop, tauriBackend } from "./tauri";
import { takeToken, webBackend } from "./web";

let activeBackend: Backend | undefined;

export function backend(): Backend {
  activeBackend ??= insideDesktop() ? tauriBackend() : browserBackend();
  return activeBackend;
}

function browserBackend(): Backend {
  if (!isOnOtherDevice()) return webBackend(takeToken());
  const { key, check } = takeDeviceAccess();
  return webBackend(key, check);
}

/** Replaces the back end, for tests. */
export function useBackend(replacement: Backend): void {
  activeBackend = replacement;
}
