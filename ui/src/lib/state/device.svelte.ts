// Switches of the desktop app on this device; a browser has none.

import { type AppSwitch, insideDesktop, readSwitches, setSwitch } from "$lib/ipc/tauri";

export { insideDesktop };
export type { AppSwitch };

let switches = $state.raw<readonly AppSwitch[]>([]);

/** Returns the switch for the start at login, followed by the switches for notifications. */
export const appSwitches = (): readonly AppSwitch[] => switches;

export async function loadSwitches(): Promise<void> {
  if (insideDesktop()) switches = await readSwitches();
}

export async function toggleSwitch({ caption, on }: AppSwitch): Promise<void> {
  switches = await setSwitch(caption, !on);
}
