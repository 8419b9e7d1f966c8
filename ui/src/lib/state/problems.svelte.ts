// Dismissal of problems, and their rules while a page shows them.

import type { AlertRuleRow, RestoreProblem } from "$lib/ipc/bindings";

import { tryCommand, runCommand, type Result } from "./commands";
import { settings } from "./settings.svelte";

class Limits {
  rules = $state.raw<AlertRuleRow[]>([]);

  /** Loads the rules. */
  async loadRules(): Promise<void> {
    const rules = await tryCommand("problem.rules", {});
    if (rules.ok) this.rules = rules.value;
  }

  /** Edits the user-defined rules. Fails if a setting changes concurrently. */
  async change(edit: RulesEdit): Promise<Result<unknown>> {
    // Reads the version before the rules, so that a concurrent edit fails this change instead of
    // being lost.
    const settingList = await tryCommand("setting.list", {});
    if (!settingList.ok) return settingList;
    const { version } = settingList.value;
    const rules = await tryCommand("problem.rules", {});
    if (!rules.ok) return rules;
    const customRules = edit(rules.value.flatMap(({ definition }) => definition ?? []));
    const value = customRules.length === 0 ? null : customRules.join("; ");
    const result = await settings.set("alerts.rules", "cluster", value, false, version);
    await this.loadRules();
    return result;
  }
}

export async function dismissProblem(key: RestoreProblem, always: boolean): Promise<void> {
  const done = always ? "Dismissed, even if it comes back" : "Problem dismissed";
  await runCommand(done, "problem.dismiss", { ...key, always }, () => restoreProblem(key));
}

export async function restoreProblem(key: RestoreProblem): Promise<void> {
  await runCommand("The problem is no longer dismissed", "problem.restore", key);
}

/** Maps the current rules to the new rules. */
export type RulesEdit = (customRules: readonly string[]) => readonly string[];

export const readMetricList = () => tryCommand("metrics.list", {});

export const limits = new Limits();
