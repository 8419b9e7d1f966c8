// Alerts of the cluster as they come, and the rules while they are shown.

import type { AlertRuleRow, AlertView, Subject } from "$lib/ipc/bindings";

import { ask, runCommand, type Result } from "./commands";
import { settings } from "./settings.svelte";
import { Topic } from "./topic.svelte";

const topic = new Topic("alerts", {});

class Alerts {
  rules = $state.raw<AlertRuleRow[]>([]);

  /** The latest first. */
  readonly active = $derived(
    topic.rows
      .filter(({ state }) => state !== "cleared")
      .toSorted((one, other) => other.raised - one.raised),
  );
  /** Those that are over, the latest first. */
  readonly over = $derived(
    topic.rows
      .filter(({ state }) => state === "cleared")
      .toSorted((one, other) => other.raised - one.raised),
  );
  /** Those that people are told of. */
  readonly raised = $derived(
    this.active.filter(({ state, muted }) => state === "active" && muted === null),
  );

  get loaded(): boolean {
    return topic.loaded;
  }
  /** Why none come, if the node said so. */
  get fault(): string | undefined {
    return topic.fault;
  }

  /** Follows them until the function it gives is called. */
  start(): () => void {
    return topic.start();
  }

  /** Reads what is watched for. */
  async look(): Promise<void> {
    const rules = await ask("alert.rules", {});
    if (rules.ok) this.rules = rules.value;
  }

  /** Changes the rules that people wrote, unless a setting changes meanwhile. */
  async change(edit: RulesEdit): Promise<Result<unknown>> {
    // The version comes first: later rules make the change fail, and earlier ones would be lost.
    const known = await ask("setting.list", {});
    if (!known.ok) return known;
    const { version } = known.value;
    const rules = await ask("alert.rules", {});
    if (!rules.ok) return rules;
    const own = edit(rules.value.flatMap(({ definition }) => definition ?? []));
    const value = own.length === 0 ? null : own.join("; ");
    const result = await settings.set("alerts.rules", "cluster", value, false, version);
    await this.look();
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

type Of = { rule: AlertView["rule"]; subject: Subject };
/** Makes new rules of the rules that there are. */
export type RulesEdit = (own: readonly string[]) => readonly string[];

export const alerts = new Alerts();
