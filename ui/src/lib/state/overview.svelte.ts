// Work in progress and planned work of the whole cluster, for the rail and for Home.

import { untrack } from "svelte";

import type { AuctionView, ScheduleView, SessionRow, WorkflowRow } from "$lib/ipc/bindings";

import type { Page } from "./address";
import { maps, isUnderWay } from "./maps.svelte";
import { cluster } from "./cluster.svelte";
import { type Result, tryCommand } from "./commands";
import { link } from "./link.svelte";
import { repeat } from "./repeat";
import { reservations } from "./reservations.svelte";

/** Polling intervals. They differ, so that the responses seldom arrive in the same frame. */
const POLL_MS = {
  sessions: 3_100,
  auctions: 3_700,
  workflows: 4_300,
  schedules: 4_700,
  models: 9_700,
  tasks: 10_300,
} as const;

const valueOf = <T>(result: Result<T>): T | undefined => (result.ok ? result.value : undefined);

/** Each list is undefined while it cannot be read, so that no old row is shown as current. */
class Overview {
  #sessions = $state.raw<readonly SessionRow[]>();
  #auctions = $state.raw<readonly AuctionView[]>();
  #workflows = $state.raw<readonly WorkflowRow[]>();
  schedules = $state.raw<readonly ScheduleView[]>();
  /** Number of distinct models. */
  models = $state(0);

  #hasTasks = $state(false);
  /** Pages that were seen in use. They stay in the menu while their lists cannot be read. */
  readonly #usedPages = $state({ jobs: false, models: false });

  /** Pages for which the cluster has nothing to show yet. */
  unusedPages: readonly Page[] = $derived(
    (["jobs", "models"] as const).filter((page) => !this.#usedPages[page]),
  );
  maps = $derived(maps.rows.filter(isUnderWay));
  sessions = $derived(this.#sessions?.filter(({ state }) => state === "running") ?? []);
  auctions = $derived(this.#auctions?.filter(({ remaining_ms }) => remaining_ms !== null) ?? []);
  workflows = $derived(
    this.#workflows?.filter(({ state }) => state === "running" || state === "undoing") ?? [],
  );

  readonly #isLive = $derived(link().kind === "live" && cluster.loaded);
  readonly #clusterId = $derived(cluster.status?.cluster);

  /** Polls while the node responds. Must run in an effect; returns a function that stops polling. */
  follow(): (() => void) | undefined {
    // Reading the id restarts the polls when this computer joins or leaves a cluster.
    if (!this.#isLive || this.#clusterId === undefined) return undefined;

    $effect(() => {
      const lists = [maps.rows, this.schedules, this.#workflows];
      if (this.#hasTasks || lists.some((list) => list?.length)) this.#usedPages.jobs = true;
    });
    $effect(() => {
      if (this.#usedPages.models) return;
      const hasServer = cluster.agents.some(({ kind }) => kind === "model" || kind === "mcp");
      if (hasServer || this.models > 0) this.#usedPages.models = true;
    });

    const stops = untrack(() => [
      maps.start("underWay"),
      reservations.start(),
      repeat(
        POLL_MS.sessions,
        () => tryCommand("session.list", {}),
        (result) => (this.#sessions = valueOf(result)),
      ),
      repeat(
        POLL_MS.auctions,
        () => tryCommand("auction.list", { limit: 1, stale: true }),
        (result) => (this.#auctions = valueOf(result)),
      ),
      repeat(
        POLL_MS.workflows,
        () => tryCommand("workflow.list", {}),
        (result) => (this.#workflows = valueOf(result)),
      ),
      repeat(
        POLL_MS.schedules,
        () => tryCommand("schedule.list", {}),
        (result) => (this.schedules = valueOf(result)),
      ),
      repeat(
        POLL_MS.tasks,
        () => tryCommand("task.list", { limit: 1 }),
        (result) => (this.#hasTasks = Boolean(valueOf(result)?.tasks.length)),
      ),
      repeat(
        POLL_MS.models,
        () => tryCommand("model.list", {}),
        (result) => (this.models = new Set(valueOf(result)?.models.map(({ model }) => model)).size),
      ),
    ]);
    return () => {
      for (const stop of stops) stop();
    };
  }
}

export const overview = new Overview();
