// Maps and single jobs of the cluster, polled once a second while they run or are listed.

import type { BatchView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

export const POLL_MS = 1_000;
/** Polling interval while no batch is under way and no page lists the batches. */
const IDLE_POLL_MS = 3_400;

export const isUnderWay = ({ queued, running }: BatchView): boolean =>
  queued > 0 || Object.values(running).some(Boolean);

class Batches {
  /** Open batches first, then the newest. Empty while the node does not answer. */
  rows = $state.raw<readonly BatchView[]>([]);
  /** True while `rows` is the node's latest answer. */
  loaded = $state(false);
  /** Error of the last poll. */
  fault = $state<string | null>(null);
  /** Id of the batch whose jobs are shown. */
  selected = $state<number | null>(null);

  /** Number of readers that show all batches, and that show only those under way. */
  readonly #readers = { all: 0, underWay: 0 };
  #isAnyUnderWay = false;
  #intervalMs: number | undefined;
  #stopPolling: (() => void) | undefined;

  /** Polls until each caller has called the returned function. All callers share one poll. */
  start(interest: "all" | "underWay" = "all"): () => void {
    this.#readers[interest] += 1;
    this.#adjustPolling();
    return () => {
      this.#readers[interest] -= 1;
      this.#adjustPolling();
      if (this.#intervalMs !== undefined) return;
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
    // A failed poll keeps the interval, because each change of the interval polls at once.
    if (result.ok) this.#isAnyUnderWay = result.value.some(isUnderWay);
    this.#adjustPolling();
  }

  #adjustPolling(): void {
    const { all, underWay } = this.#readers;
    const neededMs = all > 0 || this.#isAnyUnderWay ? POLL_MS : IDLE_POLL_MS;
    const intervalMs = all + underWay > 0 ? neededMs : undefined;
    if (intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    this.#stopPolling?.();
    this.#stopPolling = undefined;
    if (intervalMs === undefined) return;
    this.#stopPolling = repeat(
      intervalMs,
      () => tryCommand("batch.list", {}),
      (result) => this.#show(result),
    );
  }
}

export const batches = new Batches();
