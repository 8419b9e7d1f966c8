// Guards of the calls from this node, polled once a second while a page shows them.

import { untrack } from "svelte";

import type { GuardView } from "$lib/ipc/bindings";

import { tryCommand, notifyError } from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { pollWhileVisible } from "./repeat";

const POLL_MS = 1_000;

class Guard {
  /** Undefined until loaded. */
  view = $state.raw<GuardView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        untrack(() => void this.#read());
        return pollWhileVisible(POLL_MS, () => this.#read());
      });
    });
  }

  /** Closes the circuit breaker of an agent, on every node. */
  async reset(name: string): Promise<void> {
    const result = await tryCommand("guard.reset", { name });
    if (result.ok) notify("ok", `Breaker of ${name} reset`);
    else notifyError(result);
    void this.#read();
  }

  /** Resets a rate limit on every node, for one caller or for all. */
  async resetRate(operation: string, actor: string | null): Promise<void> {
    const result = await tryCommand("rate.reset", {
      operation,
      ...(actor === null ? {} : { actor }),
    });
    if (result.ok) notify("ok", `Rate limit of ${operation} reset`);
    else notifyError(result);
    void this.#read();
  }

  async #read(): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const result = await tryCommand("guard.get", {});
    this.#requestInFlight = false;
    if (result.ok) this.view = result.value;
    this.fault = result.ok ? null : result.text;
  }
}

export const guard = expiring(new Guard(), ["view", "fault"]);
