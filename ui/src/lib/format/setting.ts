// Formatting of settings, their sources and their edits.

import type {
  SettingChange,
  SettingEdit,
  SettingKindView,
  SettingLayer,
  SettingTarget,
  SettingsChangeKind,
} from "$lib/ipc/bindings";

export const LAYERS = {
  default: "Default",
  file: "Config file",
  cluster: "Cluster",
  node: "This computer",
  runtime: "This computer, until restart",
} as const satisfies Record<SettingLayer, string>;

/** Scope of a change. */
export type Target = "cluster" | "here" | { node: string };

/** Describes the valid values of a setting. */
export function kindHint(kind: SettingKindView): string {
  switch (kind.kind) {
    case "boolean":
      return "On or off";
    case "count":
      return `${kind.min.toLocaleString("en")} to ${kind.max.toLocaleString("en")} ${kind.unit}`.trim();
    case "duration":
      return `${kind.min} to ${kind.max}, for example 500ms, 30s, 10m or 2h`;
    case "choice":
      return kind.choices.join(", ");
    case "rates":
      return "For example agent.call:* 100/s burst 200; variable.set 10/m cluster";
    case "names":
      return "Names or patterns, for example ticker, shop/*";
    case "server":
      return "For example http://127.0.0.1:4318 or https://otel.example.org; empty for none";
    case "alert_rules":
      return "For example late: agent worker queue > 100 for 30s; hot: node * cpu > 80 for 5m";
    case "alert_targets":
      return "Addresses, for example https://example.org/hook ntfy:https://ntfy.sh/topic mailto:ann@example.org";
    case "mail_server":
      return "For example smtps://ann@example.org:password@mail.example.org; smtp://… for STARTTLS";
  }
}

export function formatTarget(target: SettingTarget, nodeName: (id: string) => string): string {
  return target === "cluster" ? "for all computers" : `for ${nodeName(target.node)}`;
}

export function describeChangeKind(changeKind: SettingsChangeKind): string {
  if (changeKind === "changed") return "Changed";
  return changeKind === "reset" ? "Reset" : `Rolled back to ${changeKind.rolled_back.to}`;
}

/** Formats an edit, such as `30s → 1m`, and marks unset values. */
export function describeEdit({ old, new: newValue }: Pick<SettingEdit, "old" | "new">): string {
  return `${old ?? "not set"} → ${newValue ?? "not set"}`;
}

/** Returns the change that sets or unsets `key` in the scope `target`. */
export function changeFor(key: string, target: Exclude<Target, "here">, value: string | null) {
  return { key, target, value } satisfies SettingChange;
}
