// Facts for the checklist on Home that no other store has, and the choices made in this window.

import type { AddressView, AutostartView } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { runCommandOn, tryCommand } from "./commands";
import { loadSwitches, appSwitches, toggleSwitch } from "./device.svelte";
import { repeat } from "./repeat";

/** Polling interval. Each poll makes the computers ask their operating systems. */
const POLL_MS = 20_000;
const STORAGE_KEY = "covey.checklist";
/** Choice that ends the list. The other choices are the keys of skipped steps. */
const CLOSED = "closed";

type Setup = {
  autostart: readonly AutostartView[];
  hasNotifications: boolean;
  address: AddressView | undefined;
};

class Checklist {
  /** Undefined until loaded. It outlasts a failed poll. */
  setup = $state.raw<Setup>();

  /** Each choice is `CLUSTER CHOICE`, so that another cluster begins with a fresh list. */
  #choices = $state.raw<readonly string[]>(localStorage.getItem(STORAGE_KEY)?.split(",") ?? []);

  readonly isClosed = $derived(this.has(CLOSED));

  /** Polls the facts. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(POLL_MS, readSetup, (setup) => (this.setup = setup ?? this.setup));
  }

  has(choice: string): boolean {
    return this.#choices.includes(`${cluster.status?.cluster} ${choice}`);
  }

  skip(step: string): void {
    this.#choices = [...this.#choices, `${cluster.status?.cluster} ${step}`];
    localStorage.setItem(STORAGE_KEY, this.#choices.join());
  }

  close(): void {
    this.skip(CLOSED);
  }

  /** Makes Covey start by itself on a computer: by its service, or by the switch of this app. */
  async enableAutostart({ node, state }: AutostartView): Promise<void> {
    if (state === "off_in_app") {
      await loadSwitches();
      const [atLogin] = appSwitches();
      if (atLogin?.on === false) await toggleSwitch(atLogin);
    } else {
      const done = `Service installed on ${cluster.nodeName(node)}`;
      await runCommandOn(node, done, "node.enable_autostart", {});
    }

    this.setup = (await readSetup()) ?? this.setup;
  }
}

async function readSetup(): Promise<Setup | undefined> {
  const [autostart, settings, addresses] = await Promise.all([
    tryCommand("node.autostart", {}),
    tryCommand("setting.list", {}),
    tryCommand("address.status", {}),
  ]);
  if (!autostart.ok || !settings.ok || !addresses.ok) return undefined;

  const targets = settings.value.settings.find(({ key }) => key === "alerts.notify");
  return {
    autostart: autostart.value,
    hasNotifications: Boolean(targets?.value),
    address: addresses.value.addresses.find(({ stack }) => stack === null),
  };
}

export const checklist = new Checklist();
