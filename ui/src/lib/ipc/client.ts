// The back end in use.

import type { Backend } from "./backend";
import { insideDesktop, tauriBackend } from "./tauri";
import { takeToken, webBackend } from "./web";

let chosen: Backend | undefined;

export function backend(): Backend {
  chosen ??= insideDesktop() ? tauriBackend() : webBackend(takeToken());
  return chosen;
}

/** Replaces the back end, for tests. */
export function useBackend(other: Backend): void {
  chosen = other;
}
