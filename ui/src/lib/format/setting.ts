// Formatting of settings, their sources and their edits.

import type {
  SettingChange,
  SettingEdit,
  SettingKindView,
  SettingTarget,
  SettingsChangeKind,
} from "$lib/ipc/bindings";

import { parseMailServer } from "./notification";
import { count, pluralize } from "./number";

/** Scope of a change. */
export type Target = "cluster" | "here" | { node: string };

/** Units of durations, by their symbols in the node's syntax. */
export const DURATION_UNITS = {
  ms: { ms: 1, label: "milliseconds", short: "ms" },
  s: { ms: 1_000, label: "seconds", short: "s" },
  m: { ms: 60_000, label: "minutes", short: "min" },
  h: { ms: 3_600_000, label: "hours", short: "h" },
  d: { ms: 86_400_000, label: "days", short: "d" },
} as const;
export type DurationUnit = keyof typeof DURATION_UNITS;

/** Splits a duration such as `90s` into its amount, as typed, and its unit. */
export function splitDuration(text: string): { amount: string; unit: DurationUnit } {
  const [, amount = text, unit = "s"] = /^(.*?)(ms|s|m|h|d)$/u.exec(text) ?? [];
  return { amount, unit: unit as DurationUnit };
}

/** Formats a duration of the node's syntax: `5m` becomes `5 min`. */
export function describeDuration(text: string): string {
  const { amount, unit } = splitDuration(text);
  return `${amount} ${DURATION_UNITS[unit].short}`;
}

/** Formats a value with its unit. Omits addresses, which contain passwords. */
export function describeValue(kind: SettingKindView | undefined, value: string): string {
  if (value === "") return "none";
  if (kind?.kind === "count") return `${count(Number(value))} ${kind.unit}`.trim();
  if (kind?.kind === "duration") return describeDuration(value);
  if (kind?.kind === "mail_server") return parseMailServer(value).host;
  if (kind?.kind === "alert_targets")
    return pluralize(value.split(" ").length, "address", "addresses");
  if (kind?.kind === "alert_rules") return pluralize(value.split(";").length, "rule");
  return value;
}

export function formatTarget(target: SettingTarget, nodeName: (id: string) => string): string {
  return target === "cluster" ? "for all computers" : `for ${nodeName(target.node)}`;
}

export function describeChangeKind(changeKind: SettingsChangeKind): string {
  if (changeKind === "changed") return "Changed";
  return changeKind === "reset" ? "Reset" : `Rolled back to ${changeKind.rolled_back.to}`;
}

/** Formats an edit, such as `30 s → 1 min`, and marks unset values. */
export function describeEdit(
  edit: Pick<SettingEdit, "old" | "new">,
  kind?: SettingKindView,
): string {
  const describe = (value: string | null) =>
    value === null ? "not set" : describeValue(kind, value);
  return `${describe(edit.old)} → ${describe(edit.new)}`;
}

/** Returns the change that sets or unsets `key` in the scope `target`. */
export function changeFor(key: string, target: Exclude<Target, "here">, value: string | null) {
  return { key, target, value } satisfies SettingChange;
}
