// Rebalance plan of the cluster. Loaded after each change, and once a second while moves are in
// progress.

import { untrack } from "svelte";

import type { PlanView, PlannedMove, RebalanceStep } from "$lib/ipc/bindings";
import { eventKey } from "$lib/format/event";
import { isInProgress, isOpen, planStatus } from "$lib/format/plan";

import { cluster } from "./cluster.svelte";
import { runCommand, tryCommand } from "./commands";
import { link } from "./link.svelte";
import { pluralize } from "$lib/format/number";

/** Polling interval, equal to the tick of the clock. */
const POLL_MS = 1_000;
/**
 * Time to keep polling after an event about the plan. Event and plan replicate separately, so the
 * plan may arrive one anti-entropy round later.
 */
const SETTLE_MS = 10_000;

class Rebalance {
  /** Latest plan; null if none was ever made, undefined until loaded. */
  plan = $state.raw<PlanView | null>();
  /** Error of the last request. */
  fault = $state<string>();

  readonly #isLive = $derived(link().kind === "live");
  /** Key of the latest event that started, paused, resumed or ended a plan; empty without one. */
  readonly #lastChangeKey = $derived.by(() => {
    const event = cluster.arrived.findLast(({ payload }) => payload.kind === "rebalance_set");
    return event === undefined ? "" : eventKey(event);
  });
  #timer: ReturnType<typeof setTimeout> | undefined;
  #requestInFlight = false;
  #needsReread = false;
  #pollUntil = 0;

  /** True if the plan can be paused, resumed or ended. */
  get open(): boolean {
    return isOpen(this.plan);
  }

  /** Follows the plan. Returns a function that stops following. */
  start(): () => void {
    const stopEffect = $effect.root(() => {
      $effect(() => {
        const changeKey = this.#lastChangeKey;
        if (this.#isLive)
          untrack(() => void (changeKey === "" ? this.read() : this.followChange()));
      });
    });
    return () => {
      stopEffect();
      clearTimeout(this.#timer);
    };
  }

  /**
   * Loads the plan, and keeps polling for `SETTLE_MS`, until a recent change must have replicated.
   */
  followChange(): Promise<void> {
    this.#pollUntil = Date.now() + SETTLE_MS;
    return this.read();
  }

  /** Loads the plan. A call during a request causes one more request afterwards. */
  async read(): Promise<void> {
    clearTimeout(this.#timer);
    if (this.#requestInFlight) {
      this.#needsReread = true;
      return;
    }
    this.#requestInFlight = true;
    const result = await tryCommand("rebalance.get", {});
    this.#requestInFlight = false;
    this.fault = result.ok ? undefined : result.text;
    if (result.ok) this.plan = result.value;
    if (this.#needsReread) {
      this.#needsReread = false;
      await this.read();
    } else if (this.#isLive && (isInProgress(this.plan) || Date.now() < this.#pollUntil)) {
      this.#timer = setTimeout(() => void this.read(), POLL_MS);
    }
  }
}

export const rebalance = new Rebalance();

/** Returns the reason why `step` is not possible now, or null. */
export function steerReason(step: RebalanceStep): string | null {
  const { plan } = rebalance;
  if (plan === null || plan === undefined || !isOpen(plan)) return "No rebalance is in progress.";
  const status = planStatus(plan);
  if (step === "pause" && status === "paused") return "Already paused.";
  if (step === "resume" && status === "running") return "Not paused.";
  return null;
}

const STEP_NOTICES = {
  pause: "Rebalance paused",
  resume: "Rebalance resumed",
  abort: "Rebalance ended",
} as const satisfies Record<RebalanceStep, string>;

export async function startRebalance(
  moves: readonly PlannedMove[],
  interval_ms: number,
): Promise<boolean> {
  const successText = `Moving ${pluralize(moves.length, "agent")}…`;
  const succeeded = await runCommand(successText, "rebalance.start", {
    moves: [...moves],
    interval_ms,
  });
  await rebalance.followChange();
  return succeeded;
}

export async function steerRebalance(step: RebalanceStep): Promise<boolean> {
  const succeeded = await runCommand(STEP_NOTICES[step], "rebalance.steer", { step });
  await rebalance.followChange();
  return succeeded;
}
