// Formatting of join plans and archives.

import type { Archive, JoinPlan, Replayed } from "$lib/ipc/bindings";

import { count, pluralize } from "./number";

/** Returns the addresses in an invite link. */
export function inviteAddresses(link: string): string[] {
  return new URLSearchParams(link.split("?")[1] ?? "").getAll("at");
}

/** A line of a plan. */
export type PlanLine = { what: string; names: string; fate: string };

/** Field of `JoinPlan`, its label, and the outcome for its items. */
const LINES = [
  ["agents", "Your agents", "move along if this computer joins as an admin"],
  ["secrets", "Your secrets", "are shared there if this computer joins as an admin"],
  [
    "addresses",
    "Addresses",
    "stop working, unless this computer joins as an admin and the other cluster has none",
  ],
  ["locals", "Local variables", "move along"],
  ["foreign_agents", "Agents of other computers", "stay in the old cluster"],
  ["settings", "Settings", "are archived"],
  ["locks", "Locks, elections and semaphores", "are archived"],
  ["barriers", "Barriers", "are archived"],
  ["counters", "Counters", "are archived"],
  ["variables", "Variables", "are archived"],
  ["decisions", "Decisions", "are archived"],
] as const;

/** Returns the non-empty lines of a plan. */
export function planLines(plan: JoinPlan): PlanLine[] {
  return LINES.flatMap(([key, what, fate]) => {
    const items = plan[key];
    if (items.count === 0) return [];
    const ellipsis = items.count > items.names.length ? ", …" : "";
    const isCopied = plan.others > 0 && (key === "agents" || key === "secrets");
    return [
      {
        what: `${what} (${count(items.count)})`,
        names: `${items.names.join(", ")}${ellipsis}`,
        fate: isCopied ? "are copied, so both clusters have them" : fate,
      },
    ];
  });
}

/** Returns `true` if the user should review the plan before joining. */
export function needsReview(plan: JoinPlan): boolean {
  return plan.others > 0 || planLines(plan).length > 0;
}

/** One item of an archive. */
export type ArchiveLine = { kind: string; name: string; value: string };

/** Lists the items of an archive that can be replayed. */
export function archiveLines({ group, state }: Archive): ArchiveLine[] {
  const settings = group?.settings ?? [];
  const counters = [...(group?.counters ?? []), ...state.counters];
  const variables = [...(group?.variables ?? []), ...state.variables];
  const decisions = group?.decisions ?? [];
  return [
    ...settings.map(({ key, value }) => ({ kind: "Setting", name: key, value: value ?? "" })),
    ...counters.map(({ name, value }) => ({ kind: "Counter", name, value })),
    ...variables.map(({ name, value }) => ({
      kind: "Variable",
      name,
      value: value ?? "several values",
    })),
    ...decisions.map(({ question, value }) => ({ kind: "Decision", name: question, value })),
  ];
}

/** Summarizes the result of a replay. */
export function describeReplay({ restored, existing, conflicts }: Replayed): string {
  return `${count(restored.length)} restored, ${count(existing.length)} already present, ${pluralize(conflicts.length, "conflict")}`;
}

/** Describes an archived item that differs from the cluster, and why it was not restored. */
export function describeConflict({
  archived,
  existing,
  reason,
}: Replayed["conflicts"][number]): string {
  const existingText = existing === null ? "" : `, ${existing} here`;
  return `was ${archived ?? "several values"}${existingText}: ${reason}`;
}
