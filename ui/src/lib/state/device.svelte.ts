// Switches of the desktop app on this device; a browser has none.

import { type AppSwitch, insideDesktop, readSwitches, setSwitch } from "$lib/ipc/tauri";

export type { AppSwitch };

/** Storage key that records that the user answered the question about the start at login. */
const ANSWERED_KEY = "covey.autostart";

let switches = $state.raw<readonly AppSwitch[]>([]);
let answered = $state(insideDesktop() && localStorage.getItem(ANSWERED_KEY) !== null);

/** Returns the switch for the start at login, followed by the switches for notifications. */
export const appSwitches = (): readonly AppSwitch[] => switches;

/** Returns `true` if the app does not start at login, and the user has not been asked. */
export const shouldAskAutostart = (): boolean => !answered && switches[0]?.on === false;

export async function loadSwitches(): Promise<void> {
  if (insideDesktop()) switches = await readSwitches();
}

export async function toggleSwitch({ caption, on }: AppSwitch): Promise<void> {
  switches = await setSwitch(caption, !on);
}

/** Applies the answer about the start at login. The question is not asked again. */
export async function answerAutostart(startsAtLogin: boolean): Promise<void> {
  localStorage.setItem(ANSWERED_KEY, "yes");
  const [autostart] = switches;
  if (startsAtLogin && autostart) await toggleSwitch(autostart);
  answered = true;
}
