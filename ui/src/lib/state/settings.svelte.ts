// Settings of the cluster, polled once a second while a page shows them.

import { untrack } from "svelte";

import type { SettingsVersionView, SettingsView } from "$lib/ipc/bindings";
import { changeFor, type Target } from "$lib/format/setting";

import { ask, type Result, notifyError } from "./commands";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";

const POLL_MS = 1_000;

class Settings {
  /** Local replica of the settings; undefined until loaded. */
  view = $state.raw<SettingsView>();
  /** Retained versions, newest first. */
  versions = $state.raw<readonly SettingsVersionView[]>([]);
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #live = $derived(link().kind === "live");
  #asking = false;
  #read = -1;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#live) return;
        this.#read = -1;
        untrack(() => void this.#refresh());
        const timer = setInterval(() => void this.#refresh(), POLL_MS);
        return () => {
          clearInterval(timer);
        };
      });
    });
  }

  /**
   * Sets or unsets a value in the scope `target`. With `queue`, the change waits for a majority.
   * With `expected`, the node rejects the change if the settings have another version.
   */
  async set(
    key: string,
    target: Target,
    value: string | null,
    queue: boolean,
    expected?: number,
  ): Promise<Result<unknown>> {
    if (target === "here") {
      return this.#notifyResult(
        key,
        value,
        await ask("setting.override", { changes: [{ key, value }] }),
      );
    }
    const before = expected ?? this.view?.version;
    const changes = [changeFor(key, target, value)];
    const still = expected === undefined ? {} : { expected };
    const result = await ask("setting.change", { changes, queue, ...still });
    const version = result.ok && result.value.outcome === "committed" && result.value.version;
    // The undo fails if the settings have changed since.
    const undo = version && before !== undefined ? () => this.rollBack(before, version) : undefined;
    return this.#notifyResult(key, value, result, undo);
  }

  /** Restores the version `to`, if the settings still have the version `expected`. */
  async rollBack(to: number, expected?: number): Promise<void> {
    const still = expected === undefined ? {} : { expected };
    const result = await ask("setting.roll_back", { to, ...still });
    if (result.ok) notify("ok", `Settings rolled back to version ${to}`);
    else notifyError(result);
    void this.#refresh();
  }

  async withdraw(id: string): Promise<void> {
    const result = await ask("setting.withdraw", { id });
    if (!result.ok) notifyError(result);
    void this.#refresh();
  }

  #notifyResult<T>(
    key: string,
    value: string | null,
    result: Result<T>,
    undo?: () => unknown,
  ): Result<T> {
    if (result.ok) {
      const waits = isWaiting(result.value);
      const done = value === null ? `${key} reset` : `${key} set to ${value}`;
      notify("ok", waits ? `${key} will change once a majority is reachable` : done, undo);
    }
    void this.#refresh();
    return result;
  }

  async #refresh(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const result = await ask("setting.list", {});
    if (result.ok) this.view = result.value;
    this.fault = result.ok ? null : result.text;
    if (result.ok && result.value.version !== this.#read) {
      const versions = await ask("setting.history", {});
      if (versions.ok) {
        this.versions = versions.value.toReversed();
        this.#read = result.value.version;
      }
    }
    this.#asking = false;
  }
}

function isWaiting(outcome: unknown): boolean {
  return (
    typeof outcome === "object" &&
    outcome !== null &&
    "outcome" in outcome &&
    outcome.outcome === "queued"
  );
}

export const settings = new Settings();
