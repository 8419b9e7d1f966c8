// Formatting of counters and variables: scopes, merge strategies and rules.

import type { CommandFault } from "$lib/ipc/backend";
import type {
  MergeStrategy,
  CounterView,
  ReplicationScope,
  VariableRow,
  ValueRule,
  VariableTerms,
} from "$lib/ipc/bindings";

import { count, pluralize } from "./number";

export const SCOPES = {
  local: "This computer",
  global: "Merged",
  cluster: "Consensus",
} as const satisfies Record<ReplicationScope, string>;

export const STRATEGIES = {
  last_write_wins: "last write wins",
  max: "greatest",
  min: "least",
  union: "union",
  keep_all: "keep all",
  consensus: "consensus",
} as const satisfies Record<MergeStrategy, string>;

export function counterRow(view: CounterView): string[] {
  return [view.name, SCOPES[view.scope], view.value, count(view.version)];
}

export function variableRow(view: VariableRow, nodeName: (id: string) => string): string[] {
  return [view.name, describeScope(view), nodeName(view.by), count(view.version)];
}

/** Describes the scope and merge strategy of a variable, and the number of concurrent writes. */
function describeScope({ scope, strategy, writes }: VariableRow): string {
  if (scope !== "global" || strategy === null) return SCOPES[scope];
  const scopeText = `${SCOPES[scope]}: ${STRATEGIES[strategy]}`;
  return writes > 1 ? `${scopeText}, ${pluralize(writes, "value")}` : scopeText;
}

/** Scopes, as choices for a new variable. */
export const SCOPE_CHOICES = {
  cluster: { label: "All computers, consensus", hint: "Each write needs a majority." },
  global: {
    label: "All computers, merged",
    hint: "Writable without a majority; conflicts are merged.",
  },
  local: { label: "This computer only", hint: "Other computers have their own value." },
} as const satisfies Record<ReplicationScope, { label: string; hint: string }>;

/** Merge strategies that a variable of scope `global` can have. */
export const MERGE_STRATEGIES = [
  "last_write_wins",
  "max",
  "min",
  "union",
  "keep_all",
] as const satisfies readonly MergeStrategy[];

/** Types, as choices for a new variable. */
export const RULES = {
  text: { choice: "Text", bounds: null, hint: "" },
  integer: { choice: "Whole number", bounds: "Range", hint: "For example 1..9" },
  boolean: { choice: "True or false", bounds: null, hint: "" },
  one_of: { choice: "One of a list", bounds: "Allowed values", hint: "For example fast, slow" },
  json: { choice: "JSON", bounds: null, hint: "" },
} as const satisfies Record<string, { choice: string; bounds: string | null; hint: string }>;

export type RuleName = keyof typeof RULES;

/** Returns the chosen rule; null if its bounds are invalid. */
export function ruleOf(ruleName: RuleName, bounds: string): ValueRule | null {
  switch (ruleName) {
    case "integer": {
      const [, min, max] = /^\s*(-?\d+)\s*\.\.\s*(-?\d+)\s*$/.exec(bounds) ?? [];
      return min === undefined || max === undefined
        ? null
        : { integer: { min: Number(min), max: Number(max) } };
    }
    case "one_of": {
      const values = bounds
        .split(",")
        .map((value) => value.trim())
        .filter((value) => value !== "");
      return values.length === 0 ? null : { one_of: { values } };
    }
    default:
      return ruleName;
  }
}

/** Describes the valid values and the permitted writers of a variable. */
export function ruleHint(
  { rule, writers }: VariableTerms,
  nodeName: (id: string) => string,
): string {
  const writersText =
    writers.length === 0 ? "" : ` Written on ${writers.map(nodeName).join(", ")} only.`;
  return `${describeRule(rule)}.${writersText}`;
}

function describeRule(rule: ValueRule): string {
  if (typeof rule === "string") return RULES[rule].choice;
  if ("integer" in rule) {
    return `Whole number from ${count(rule.integer.min)} to ${count(rule.integer.max)}`;
  }
  return `One of ${rule.one_of.values.join(", ")}`;
}

/** Returns `true` if a write was rejected because another write came first. */
export function isVersionConflict({ code, fields }: CommandFault): boolean {
  const { reason } = fields;
  return (
    code === "coordination_rejected" &&
    typeof reason === "object" &&
    reason !== null &&
    "version_conflict" in reason
  );
}
