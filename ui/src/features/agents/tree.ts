// Supervision tree: groups with their members in start order.

import type { AgentView, GroupStrategy } from "$lib/ipc/bindings";
import { byName } from "$lib/format/id";
import { groupBy } from "$lib/format/text";

export type Branch = {
  /** Name of the group; null: agents that only depend on each other. */
  group: string | null;
  strategy: GroupStrategy;
  agents: readonly AgentView[];
};

/** Returns `true` for an agent with a group or with dependencies. */
export const isRelated = ({ group, depends_on: needs }: AgentView): boolean =>
  group !== undefined || needs !== undefined;

/** Returns the branches of the tree. Unrelated agents are omitted. */
export function branchesOf(agents: readonly AgentView[]): Branch[] {
  const dependencyIds = new Set(agents.flatMap(({ depends_on: needs }) => needs ?? []));
  const related = agents.filter(
    (agent) =>
      isRelated(agent) ||
      dependencyIds.has(agent.id) ||
      dependencyIds.has(agent.replica_of ?? agent.id),
  );
  const order = ({ group }: AgentView): number => group?.order ?? 0;
  return [...groupBy(related, ({ group }) => group?.name ?? null)]
    .map(([group, members]) => ({
      group,
      strategy: members[0].group?.strategy ?? "one_for_one",
      // Rows change in place, and Svelte redraws only new objects.
      agents: members
        .toSorted((a, b) => order(a) - order(b) || byName(a.id, b.id))
        .map((agent) => ({ ...agent })),
    }))
    .sort(
      (a, b) =>
        Number(a.group === null) - Number(b.group === null) || byName(a.group ?? "", b.group ?? ""),
    );
}
