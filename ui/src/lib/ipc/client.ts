// Selects the back end: IPC in the desktop app, and HTTP in a browser.

import type { Backend } from "./backend";
import { insideDesktop, tauriBackend } from "./tauri";
import { takeToken, webBackend } from "./web";

let activeBackend: Backend | undefined;

export function backend(): Backend {
  activeBackend ??= insideDesktop() ? tauriBackend() : webBackend(takeToken());
  return activeBackend;
}

/** Replaces the back end, for tests. */
export function useBackend(replacement: Backend): void {
  activeBackend = replacement;
}
