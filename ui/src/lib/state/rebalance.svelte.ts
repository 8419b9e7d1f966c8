// Rebalance plan of the cluster. Loaded after each change, and once a second while moves are in
// progress.

import { untrack } from "svelte";

import type { PlanView, PlannedMove, RebalanceStep } from "$lib/ipc/bindings";
import { eventKey } from "$lib/format/event";
import { isInProgress, isOpen, planStatus } from "$lib/format/plan";

import { cluster } from "./cluster.svelte";
import { runCommand, ask } from "./commands";
import { link } from "./link.svelte";
import { counted } from "$lib/format/number";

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

  readonly #live = $derived(link().kind === "live");
  /** Changes when anyone starts, pauses, resumes or ends planned moves. */
  readonly #change = $derived.by(() => {
    const event = cluster.arrived.findLast(({ fact }) => fact.kind === "rebalance_set");
    return event === undefined ? "" : eventKey(event);
  });
  #timer: ReturnType<typeof setTimeout> | undefined;
  #asking = false;
  #again = false;
  #settled = 0;

  /** True if the plan can be paused, resumed or ended. */
  get open(): boolean {
    return isOpen(this.plan);
  }

  /** Follows the plan. Returns a function that stops following. */
  start(): () => void {
    const end = $effect.root(() => {
      $effect(() => {
        const change = this.#change;
        if (this.#live) untrack(() => void (change === "" ? this.read() : this.expect()));
      });
    });
    return () => {
      end();
      clearTimeout(this.#timer);
    };
  }

  /** Loads the plan, and keeps polling until a recent change must have arrived. */
  expect(): Promise<void> {
    this.#settled = Date.now() + SETTLE_MS;
    return this.read();
  }

  /** Loads the plan. A call during a request causes one more request afterwards. */
  async read(): Promise<void> {
    clearTimeout(this.#timer);
    if (this.#asking) {
      this.#again = true;
      return;
    }
    this.#asking = true;
    const result = await ask("rebalance.get", {});
    this.#asking = false;
    this.fault = result.ok ? undefined : result.text;
    if (result.ok) this.plan = result.value;
    if (this.#again) {
      this.#again = false;
      await this.read();
    } else if (this.#live && (isInProgress(this.plan) || Date.now() < this.#settled)) {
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

const STEERED = {
  pause: "Rebalance paused",
  resume: "Rebalance resumed",
  abort: "Rebalance ended",
} as const satisfies Record<RebalanceStep, string>;

export async function startRebalance(
  moves: readonly PlannedMove[],
  interval_ms: number,
): Promise<boolean> {
  const done = `Moving ${counted(moves.length, "agent")}…`;
  const taken = await runCommand(done, "rebalance.start", { moves: [...moves], interval_ms });
  await rebalance.expect();
  return taken;
}

export async function steerRebalance(step: RebalanceStep): Promise<boolean> {
  const taken = await runCommand(STEERED[step], "rebalance.steer", { step });
  await rebalance.expect();
  return taken;
}
