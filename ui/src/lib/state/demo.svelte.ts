// The demo: its start from the user's own panel, and its tour on the panel of the demo.

import { faultSentence } from "$lib/format/fault";
import { CommandFault } from "$lib/ipc/backend";
import {
  type DemoAction,
  type DemoView,
  insideDemo,
  readDemo,
  switchComputer,
} from "$lib/ipc/demo";
import { insideDesktop } from "$lib/ipc/tauri";

import { notifyError, runCommand, tryCommand } from "./commands";
import { isOnOtherDevice, retryLink } from "./link.svelte";
import { notify } from "./notices.svelte";
import { Place } from "./place";
import { go } from "./route.svelte";

export { insideDemo };
export type { DemoAction };

const STARTING = "Starting three computers…";
/** Polling interval of the tour, whose steps change once a second. */
const POLL_MS = 1_000;

let isStarting = $state(false);

/** Returns true if this panel can start a demo, which only its own computer can reach. */
export const offersDemo = (): boolean => !insideDemo() && !isOnOtherDevice();

/** Returns the reason why the demo cannot be started now, or null. */
export function demoReason(): string | null {
  if (!offersDemo()) return "You can only do this on a computer that runs Covey.";
  return isStarting ? STARTING : null;
}

/** Starts the demo unless it runs, and opens it in a tab. The desktop app opens a window itself. */
export async function startDemo(): Promise<void> {
  // Browsers allow a new tab only right after a click.
  const tab = insideDesktop() ? null : window.open();
  if (tab !== null) showWaitingPage(tab.document);

  isStarting = true;
  const result = await tryCommand("demo.start", {}, STARTING);
  isStarting = false;

  if (!result.ok) {
    tab?.close();
    notifyError(result);
  } else if (tab !== null) tab.location.replace(result.value.url);
  else if (!insideDesktop()) location.assign(result.value.url);
}

function showWaitingPage(page: Document): void {
  page.title = "Covey demo";
  page.documentElement.style.colorScheme = "light dark";
  page.body.style.cssText = "margin-top: 40vh; text-align: center; font-family: system-ui";
  page.body.textContent = STARTING;
}

export async function endDemo(): Promise<void> {
  await runCommand("The demo has ended", "demo.end", {});
}

class Tour {
  view = $state.raw<DemoView>();
  hasEnded = $state(false);
  /** Computers whose switch is under way. */
  switching = $state.raw<readonly string[]>([]);

  /** Polls until the returned function is called. A hidden tab polls too, which keeps the demo on. */
  follow(): () => void {
    void this.#poll();
    const timer = setInterval(() => void this.#poll(), POLL_MS);
    return () => {
      clearInterval(timer);
    };
  }

  async #poll(): Promise<void> {
    try {
      this.view = await readDemo();
      this.hasEnded = false;
      if (this.view.computers.some(({ on }) => on)) retryLink();
    } catch (error) {
      this.hasEnded = !(error instanceof CommandFault);
    }
  }

  async switch(computer: string, on: boolean): Promise<void> {
    this.switching = [...this.switching, computer];
    try {
      await switchComputer({ computer, on });
      await this.#poll();
    } catch (error) {
      notify("bad", faultSentence(CommandFault.from(error)));
    }
    this.switching = this.switching.filter((name) => name !== computer);
  }

  /** Asks for the contested time, and opens its auction. */
  async bid({ node, minutes, credits }: DemoAction & { kind: "bid" }): Promise<void> {
    const request = { target: { computer: node }, length_ms: minutes * 60_000, bid: credits };
    const place = new Place();
    const result = await tryCommand("reservation.create", request);

    if (!result.ok) notifyError(result);
    else if (place.isCurrent())
      go({ page: "auctions", id: result.value.auctions[0]?.auction.toString() ?? null });
  }
}

export const tour = new Tour();
