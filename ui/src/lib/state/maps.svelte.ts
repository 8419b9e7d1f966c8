// Maps and single jobs of the cluster, polled once a second while they run or are listed.

import type { MapView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { notifyError, type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

export const POLL_MS = 1_000;
/** Polling interval while no map is under way and no page lists the maps. */
const IDLE_POLL_MS = 3_400;

export const isUnderWay = ({ queued, running }: MapView): boolean =>
  queued > 0 || Object.values(running).some(Boolean);

class Maps {
  /** Open maps first, then the newest. Empty while the node does not answer. */
  rows = $state.raw<readonly MapView[]>([]);
  /** True while `rows` is the node's latest answer. */
  loaded = $state(false);
  /** Error of the last poll. */
  fault = $state<string | null>(null);
  /** Id of the map whose jobs are shown. */
  selected = $state<number | null>(null);

  /** Number of readers that show all maps, and that show only those under way. */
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

  /** Starts a map, and shows its jobs. Returns the error, or null. */
  async run(args: Args<"map.start">): Promise<string | null> {
    const result = await tryCommand("map.start", args);
    if (!result.ok) return result.text;
    this.selected = result.value.map;
    this.#show(await tryCommand("map.list", {}));
    return null;
  }

  async cancel({ id, name }: MapView): Promise<void> {
    await runCommand(`${name} cancelled`, "map.cancel", { map: id });
  }

  async resume({ id, name }: MapView): Promise<void> {
    await runCommand(`${name} continues`, "map.resume", { map: id });
    this.#show(await tryCommand("map.list", {}));
  }

  /** Runs an ended job again, and shows the new one. */
  async runAgain({ id }: MapView): Promise<void> {
    const result = await tryCommand("map.repeat", { map: id });
    if (result.ok) this.selected = result.value.map;
    else notifyError(result);
    this.#show(await tryCommand("map.list", {}));
  }

  #show(result: Result<MapView[]>): void {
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
      () => tryCommand("map.list", {}),
      (result) => this.#show(result),
    );
  }
}

export const maps = new Maps();
