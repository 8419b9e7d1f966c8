// Load of computers in a period, polled while a page shows it.

import { untrack } from "svelte";

import type { ComputerLoad, GetLoad, LoadView } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { link } from "./link.svelte";
import { intervalOf, type Period } from "./period";
import { repeat } from "./repeat";

export type { ComputerLoad };

/** Shortest polling interval: half a step of the 15-minute chart. */
const MIN_POLL_MS = 5_000;
/** Longest polling interval. */
const MAX_POLL_MS = 60_000;
/** Number of polls within the length of a period, about one for each step. */
const POLLS_PER_PERIOD = 180;

/** Returns the request for a period. A period that ends now is ended by the clock of the node. */
function requestOf(period: Period, node: string | null, now: number): GetLoad {
  const { from, to } = intervalOf(period, now);
  return {
    span_s: Math.ceil((to - from) / 1_000),
    ...(to < now && { until: to }),
    ...(node !== null && { node }),
  };
}

/** Load within one step of the charts. */
export class StepLoad {
  /** Empty until loaded, and after an error. */
  computers = $state.raw<readonly ComputerLoad[]>([]);

  /** Reads `steps` from `at` on, of one computer, or of all. Must be returned from an effect. */
  read(at: number, stepS: number, node: string | null, steps = 1): () => void {
    let isCurrent = true;
    const request: GetLoad = {
      span_s: steps * stepS,
      until: (Math.floor(at / (stepS * 1_000)) + steps) * stepS * 1_000,
      ...(node !== null && { node }),
    };
    void untrack(() => tryCommand("metrics.load", request)).then((result) => {
      if (isCurrent && result.ok) this.computers = result.value.computers;
    });
    return () => {
      isCurrent = false;
      this.computers = [];
    };
  }

  get(node: string): ComputerLoad | undefined {
    return this.computers.find((computer) => computer.node === node);
  }
}

export class LoadHistory {
  view = $state.raw<LoadView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);
  /** True from a change of the period until its data arrives. */
  isLoading = $state(true);

  readonly #isLive = $derived(link().kind === "live");
  #latestRequestId = 0;

  /** Polls a period of one computer, or of all. Must be called in an effect, and returned from it. */
  follow(period: Period, node: string | null): (() => void) | undefined {
    if (!this.#isLive) return undefined;
    return untrack(() => {
      const { from, to } = intervalOf(period, Date.now());
      const pollMs = Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, (to - from) / POLLS_PER_PERIOD));
      const poll = async () => {
        if (this.isLoading || !document.hidden) await this.read(period, node);
      };
      const onVisible = () => void poll();
      this.isLoading = true;
      const stop = repeat(pollMs, poll, () => undefined);
      document.addEventListener("visibilitychange", onVisible);
      return () => {
        stop();
        document.removeEventListener("visibilitychange", onVisible);
      };
    });
  }

  async read(period: Period, node: string | null): Promise<void> {
    const requestId = ++this.#latestRequestId;
    const result = await tryCommand("metrics.load", requestOf(period, node, Date.now()));
    if (requestId !== this.#latestRequestId) return;
    // After an error, the charts of the previous period must not pass for the chosen one.
    if (result.ok || this.isLoading) this.view = result.ok ? result.value : undefined;
    this.fault = result.ok ? null : result.text;
    this.isLoading = false;
  }
}
