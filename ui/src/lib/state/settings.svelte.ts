// Settings of the cluster, polled once a second while a page shows them.

import { untrack } from "svelte";

import type { SettingsVersionView, SettingsView, SettingView } from "$lib/ipc/bindings";
import { changeFor, describeValue, type Target } from "$lib/format/setting";

import { tryCommand, type Result, notifyError } from "./commands";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { pollWhileVisible } from "./repeat";

const POLL_MS = 1_000;

class Settings {
  /** Local replica of the settings; undefined until loaded. */
  view = $state.raw<SettingsView>();
  /** Retained versions, newest first. */
  versions = $state.raw<readonly SettingsVersionView[]>([]);
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;
  /** Version of the settings for which `versions` was loaded; -1 forces a reload. */
  #historyVersion = -1;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        this.#historyVersion = -1;
        untrack(() => void this.#refresh());
        return pollWhileVisible(POLL_MS, () => this.#refresh());
      });
    });
  }

  get(key: string): SettingView | undefined {
    return this.view?.settings.find((setting) => setting.key === key);
  }

  /** Edits the addresses for notifications. Fails if a setting changes concurrently. */
  async changeTargets(edit: (targets: string[]) => string[]): Promise<Result<unknown>> {
    const list = await tryCommand("setting.list", {});
    if (!list.ok) return list;
    const current = list.value.settings.find(({ key }) => key === "alerts.notify")?.value ?? "";
    const targets = [...new Set(edit(current.split(" ").filter(Boolean)))];
    const value = targets.length === 0 ? null : targets.join(" ");
    return this.set("alerts.notify", "cluster", value, false, list.value.version);
  }

  /** Sends a test to every address for notifications. */
  testTargets() {
    return tryCommand("problem.test", {});
  }

  /** Unsets all settings of the cluster. */
  async reset(): Promise<void> {
    const previousVersion = this.view?.version;
    const result = await tryCommand("setting.reset", {});
    const version = result.ok && result.value.outcome === "committed" && result.value.version;
    const undo =
      version && previousVersion !== undefined
        ? () => this.rollBack(previousVersion, version)
        : undefined;
    if (result.ok) notify("ok", "All settings were reset", undo);
    else notifyError(result);
    void this.#refresh();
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
        await tryCommand("setting.override", { changes: [{ key, value }] }),
      );
    }
    const previousVersion = expected ?? this.view?.version;
    const changes = [changeFor(key, target, value)];
    const precondition = expected === undefined ? {} : { expected };
    const result = await tryCommand("setting.change", { changes, queue, ...precondition });
    const version = result.ok && result.value.outcome === "committed" && result.value.version;
    // The undo fails if the settings have changed since.
    const undo =
      version && previousVersion !== undefined
        ? () => this.rollBack(previousVersion, version)
        : undefined;
    return this.#notifyResult(key, value, result, undo);
  }

  /** Restores the version `to`, if the settings still have the version `expected`. */
  async rollBack(to: number, expected?: number): Promise<void> {
    const precondition = expected === undefined ? {} : { expected };
    const result = await tryCommand("setting.roll_back", { to, ...precondition });
    if (result.ok) notify("ok", `Settings rolled back to version ${to}`);
    else notifyError(result);
    void this.#refresh();
  }

  async withdraw(id: string): Promise<void> {
    const result = await tryCommand("setting.withdraw", { id });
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
      const queued = isQueued(result.value);
      const setting = this.get(key);
      const title = setting?.title ?? key;
      const change = value === null ? "reset" : describeValue(setting?.kind, value);
      const done = key === "alerts.notify" ? `${title} saved` : `${title}: ${change}`;
      notify("ok", queued ? `${title}: changes once enough computers are on` : done, undo);
    }
    void this.#refresh();
    return result;
  }

  async #refresh(): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const result = await tryCommand("setting.list", {});
    if (result.ok) this.view = result.value;
    this.fault = result.ok ? null : result.text;
    if (result.ok && result.value.version !== this.#historyVersion) {
      const versions = await tryCommand("setting.history", {});
      if (versions.ok) {
        this.versions = versions.value.toReversed();
        this.#historyVersion = result.value.version;
      }
    }
    this.#requestInFlight = false;
  }
}

function isQueued(outcome: unknown): boolean {
  return (
    typeof outcome === "object" &&
    outcome !== null &&
    "outcome" in outcome &&
    outcome.outcome === "queued"
  );
}

export const settings = new Settings();
