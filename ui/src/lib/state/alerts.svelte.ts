// Live alerts of the cluster, and the rules while a page shows them.

import type { AlertRow, AlertRuleRow, Subject } from "$lib/ipc/bindings";

import { tryCommand, runCommand, type Result } from "./commands";
import { settings } from "./settings.svelte";
import { Topic } from "./topic.svelte";

const topic = new Topic("alerts", {});

class Alerts {
  rules = $state.raw<AlertRuleRow[]>([]);

  /** Active alerts, the latest first. */
  readonly active = $derived(
    topic.rows.filter(({ state }) => state !== "cleared").toSorted((a, b) => b.raised - a.raised),
  );
  /** Cleared alerts, the latest first. */
  readonly cleared = $derived(
    topic.rows.filter(({ state }) => state === "cleared").toSorted((a, b) => b.raised - a.raised),
  );
  /** Active alerts that are neither acknowledged nor muted. */
  readonly raised = $derived(
    this.active.filter(({ state, muted }) => state === "active" && muted === null),
  );

  get loaded(): boolean {
    return topic.loaded;
  }
  /** Error of the subscription. */
  get fault(): string | undefined {
    return topic.fault;
  }

  /** Subscribes to the alerts. Returns a function that unsubscribes. */
  start(): () => void {
    return topic.start();
  }

  /** Loads the rules. */
  async loadRules(): Promise<void> {
    const rules = await tryCommand("alert.rules", {});
    if (rules.ok) this.rules = rules.value;
  }

  /** Edits the user-defined rules. Fails if a setting changes concurrently. */
  async change(edit: RulesEdit): Promise<Result<unknown>> {
    // Reads the version before the rules, so that a concurrent edit fails this change instead of
    // being lost.
    const settingList = await tryCommand("setting.list", {});
    if (!settingList.ok) return settingList;
    const { version } = settingList.value;
    const rules = await tryCommand("alert.rules", {});
    if (!rules.ok) return rules;
    const customRules = edit(rules.value.flatMap(({ definition }) => definition ?? []));
    const value = customRules.length === 0 ? null : customRules.join("; ");
    const result = await settings.set("alerts.rules", "cluster", value, false, version);
    await this.loadRules();
    return result;
  }

  async mute({ rule, subject }: AlertKey, durationMs: number | null): Promise<void> {
    const duration = durationMs === null ? {} : { duration_ms: durationMs };
    await runCommand("Alert silenced", "alert.mute", { rule, subject, ...duration }, () =>
      this.unmute({ rule, subject }),
    );
  }

  async unmute({ rule, subject }: AlertKey): Promise<void> {
    await runCommand("Silence ended", "alert.unmute", { rule, subject });
  }

  async acknowledge({ rule, subject }: AlertKey): Promise<void> {
    await runCommand("Alert acknowledged", "alert.acknowledge", { rule, subject });
  }
}

type AlertKey = { rule: AlertRow["rule"]; subject: Subject };
/** Maps the current rules to the new rules. */
export type RulesEdit = (customRules: readonly string[]) => readonly string[];

export const readMetricList = () => tryCommand("metrics.list", {});

export const alerts = new Alerts();
