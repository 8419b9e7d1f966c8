// Live alerts of the cluster, and the rules while a page shows them.

import type { AlertRow, AlertRuleRow, Subject } from "$lib/ipc/bindings";

import { ask, runCommand, type Result } from "./commands";
import { settings } from "./settings.svelte";
import { Topic } from "./topic.svelte";

const topic = new Topic("alerts", {});

class Alerts {
  rules = $state.raw<AlertRuleRow[]>([]);

  /** Active alerts, the latest first. */
  readonly active = $derived(
    topic.rows
      .filter(({ state }) => state !== "cleared")
      .toSorted((one, other) => other.raised - one.raised),
  );
  /** Cleared alerts, the latest first. */
  readonly over = $derived(
    topic.rows
      .filter(({ state }) => state === "cleared")
      .toSorted((one, other) => other.raised - one.raised),
  );
  /** Active alerts that call for attention. */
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
    const rules = await ask("alert.rules", {});
    if (rules.ok) this.rules = rules.value;
  }

  /** Edits the user-defined rules. Fails if a setting changes concurrently. */
  async change(edit: RulesEdit): Promise<Result<unknown>> {
    // Reads the version before the rules, so that a concurrent edit fails this change instead of
    // being lost.
    const known = await ask("setting.list", {});
    if (!known.ok) return known;
    const { version } = known.value;
    const rules = await ask("alert.rules", {});
    if (!rules.ok) return rules;
    const own = edit(rules.value.flatMap(({ definition }) => definition ?? []));
    const value = own.length === 0 ? null : own.join("; ");
    const result = await settings.set("alerts.rules", "cluster", value, false, version);
    await this.loadRules();
    return result;
  }

  async mute({ rule, subject }: Of, forMs: number | null): Promise<void> {
    const span = forMs === null ? {} : { duration_ms: forMs };
    await runCommand("Alert silenced", "alert.mute", { rule, subject, ...span }, () =>
      this.unmute({ rule, subject }),
    );
  }

  async unmute({ rule, subject }: Of): Promise<void> {
    await runCommand("Silence ended", "alert.unmute", { rule, subject });
  }

  async acknowledge({ rule, subject }: Of): Promise<void> {
    await runCommand("Alert acknowledged", "alert.acknowledge", { rule, subject });
  }
}

type Of = { rule: AlertRow["rule"]; subject: Subject };
/** Maps the current rules to the new rules. */
export type RulesEdit = (own: readonly string[]) => readonly string[];

export const alerts = new Alerts();
