// Maps and single jobs of the cluster, polled once a second while a page shows them.

import type { BatchView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

export const POLL_MS = 1_000;

class Batches {
  /** Open batches first, then the newest. Empty while the node does not answer. */
  rows = $state.raw<readonly BatchView[]>([]);
  /** True while `rows` is the node's latest answer. */
  loaded = $state(false);
  /** Error of the last poll. */
  fault = $state<string | null>(null);
  /** Id of the batch whose jobs are shown. */
  selected = $state<number | null>(null);

  #readers = 0;
  #stopPolling: (() => void) | undefined;

  /** Polls until each caller has called the returned function. All callers share one poll. */
  start(): () => void {
    this.#readers += 1;
    this.#stopPolling ??= repeat(
      POLL_MS,
      () => tryCommand("batch.list", {}),
      (result) => this.#show(result),
    );
    return () => {
      this.#readers -= 1;
      if (this.#readers > 0) return;
      this.#stopPolling?.();
      this.#stopPolling = undefined;
      this.rows = [];
      this.loaded = false;
    };
  }

  /** Starts a batch, and shows its jobs. Returns the error, or null. */
  async run(args: Args<"batch.start">): Promise<string | null> {
    const result = await tryCommand("batch.start", args);
    if (!result.ok) return result.text;
    this.selected = result.value.batch;
    this.#show(await tryCommand("batch.list", {}));
    return null;
  }

  async cancel({ id, name }: BatchView): Promise<void> {
    await runCommand(`${name} cancelled`, "batch.cancel", { batch: id });
  }

  async resume({ id, name }: BatchView): Promise<void> {
    await runCommand(`${name} continues`, "batch.resume", { batch: id });
    this.#show(await tryCommand("batch.list", {}));
  }

  #show(result: Result<BatchView[]>): void {
    this.rows = result.ok ? result.value : [];
    this.loaded = result.ok;
    this.fault = result.ok ? null : result.text;
  }
}

export const batches = new Batches();
