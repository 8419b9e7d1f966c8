<!-- @component Virtualized table of agents. The replicas of a service share one row. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentView } from "$lib/ipc/bindings";
  import { addressOf, kindOf, KINDS, runtimeLabel, STATUSES } from "$lib/format/agent";
  import { byName } from "$lib/format/id";
  import { formatMetric } from "$lib/format/metric";
  import { count, pluralize } from "$lib/format/number";
  import { coarseSpan, formatDateTime } from "$lib/format/time";
  import { usageOf } from "$lib/state/usage.svelte";

  import AgentAddress from "./AgentAddress.svelte";
  import KindIcon from "./KindIcon.svelte";
  import { type AgentGroup, groupFigure, isReplicaSet, describeNodes, worstStatus } from "./rows";

  type Props = {
    label?: string;
    groups: readonly AgentGroup[];
    /** Row that was opened last. */
    selected?: string | null;
    now: number;
    nodeName: (id: string) => string;
    onselect: (id: string, follow: boolean) => void;
    onvisible?: (rows: readonly string[] | null) => void;
    /** Ids of the marked rows; undefined disables marking. */
    marked?: ReadonlySet<string>;
    /** Shows the marks on a phone, too. */
    marking?: boolean;
    onmark?: (id: string) => void;
    /** Draws the table as a card. */
    card?: boolean;
  };
  const {
    label = "Agents",
    groups,
    selected = null,
    now,
    nodeName,
    onselect,
    onvisible,
    marked,
    marking = false,
    onmark,
    card = false,
  }: Props = $props();

  const ranks = Object.keys(STATUSES);
  const stateRank = (group: AgentGroup): number => ranks.indexOf(worstStatus(group));
  const locationOf = (group: AgentGroup): string => describeNodes(group, nodeName);
  const restarts = ({ agents }: AgentGroup): number =>
    agents.reduce((sum, agent) => sum + agent.restarts, 0);
  const command = ({ agents: [first] }: AgentGroup): string => runtimeLabel(first.runtime);
  /** Start of the current phase of a single agent. Replicas have no common start. */
  const sinceOf = (group: AgentGroup): AgentView["since"] =>
    isReplicaSet(group) ? null : group.agents[0].since;

  const kindLabel = ({ agents: [first] }: AgentGroup): string => KINDS[kindOf(first)];
  const usageColumn = (key: "cpu" | "memory", unit: "percent" | "bytes") =>
    ({
      key,
      align: "end",
      order: (a, b) => (usageOf(a.agents)[key] ?? -1) - (usageOf(b.agents)[key] ?? -1),
      text: ({ agents }) => {
        const value = usageOf(agents)[key];
        return value === undefined ? "–" : formatMetric(unit, value);
      },
    }) satisfies Partial<Column<AgentGroup>>;

  const allColumns: Column<AgentGroup>[] = [
    { key: "mark", title: "Mark", hidesTitle: true, width: "36px", from: 560 },
    {
      key: "name",
      title: "Name",
      width: "minmax(110px, 1.3fr)",
      order: (a, b) => byName(a.id, b.id),
      text: (group) =>
        isReplicaSet(group)
          ? `${group.id} · ${pluralize(group.agents.length, "copy", "copies")}`
          : group.id,
      look: "strong",
    },
    {
      key: "kind",
      title: "Kind",
      width: "112px",
      from: 680,
      order: (a, b) => byName(kindLabel(a), kindLabel(b)) || byName(a.id, b.id),
      plain: kindLabel,
    },
    {
      key: "state",
      title: "State",
      width: "104px",
      order: (a, b) => stateRank(a) - stateRank(b) || byName(a.id, b.id),
      plain: (group) => STATUSES[worstStatus(group)].label,
    },
    {
      key: "node",
      title: "Computer",
      width: "minmax(80px, 1.4fr)",
      order: (a, b) => byName(locationOf(a), locationOf(b)) || byName(a.id, b.id),
      text: locationOf,
    },
    {
      key: "figure",
      title: "Activity",
      width: "minmax(116px, 0.8fr)",
      from: 480,
      text: (group) => groupFigure(group, now),
    },
    { ...usageColumn("cpu", "percent"), title: "CPU", width: "56px", from: 820 },
    { ...usageColumn("memory", "bytes"), title: "Memory", width: "72px", from: 820 },
    {
      key: "address",
      title: "Address",
      width: "minmax(136px, 1.4fr)",
      from: 980,
      plain: ({ agents: [first] }) => addressOf(first)?.url ?? "",
    },
    {
      key: "runtime",
      title: "Command",
      width: "minmax(80px, 0.8fr)",
      from: 1_200,
      order: (a, b) => byName(command(a), command(b)),
      text: command,
      look: "quiet",
    },
    {
      key: "restarts",
      title: "Restarts",
      width: "72px",
      align: "end",
      from: 1_140,
      order: (a, b) => restarts(a) - restarts(b),
      text: (group) => count(restarts(group)),
    },
    {
      key: "since",
      title: "Age",
      width: "56px",
      align: "end",
      from: 1_020,
      order: (a, b) => (sinceOf(b) ?? 0) - (sinceOf(a) ?? 0),
      text: (group) => {
        const since = sinceOf(group);
        return since === null ? "–" : coarseSpan(now - since);
      },
      hint: (group) => {
        const since = sinceOf(group);
        return since === null ? "" : formatDateTime(since);
      },
    },
    {
      key: "capabilities",
      title: "Skills",
      width: "minmax(80px, 1fr)",
      from: 1_320,
      text: ({ agents: [first] }) => first.capabilities.join(", ") || "–",
      look: "quiet",
    },
  ];
  const hasAnyAddress = $derived(groups.some(({ agents: [first] }) => first.ports.length > 0));
  const canMark = $derived(marked !== undefined);
  const columns = $derived(
    allColumns
      .filter(({ key }) => (key !== "address" || hasAnyAddress) && (key !== "mark" || canMark))
      .map((column) => (column.key === "mark" && marking ? { ...column, from: 0 } : column)),
  );
</script>

<DataGrid
  {card}
  {label}
  rows={groups}
  {columns}
  id={({ id }) => id}
  {selected}
  {onselect}
  {onvisible}
  {onmark}
  sort={{ key: "name", descending: false }}
>
  {#snippet cell(group, key)}
    {#if key === "mark"}
      <!-- Keyboard users mark the focused row with M. -->
      <label class="mark">
        <input
          type="checkbox"
          tabindex={-1}
          aria-label="Mark {group.id}"
          checked={marked?.has(group.id) ?? false}
          onchange={() => onmark?.(group.id)}
        />
      </label>
    {:else if key === "kind"}
      <span class="kind"
        ><KindIcon kind={kindOf(group.agents[0])} size={14} />{kindLabel(group)}</span
      >
    {:else if key === "state"}
      <StatusMark {...STATUSES[worstStatus(group)]} />
    {:else}
      {@const address = addressOf(group.agents[0])}
      <!-- Not a tab stop: Enter opens the agent's page, which has the same link. -->
      {#if address}<AgentAddress {address} tabindex={-1} />{/if}
    {/if}
  {/snippet}
</DataGrid>

<style>
  .kind {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    color: var(--color-text-soft);
  }

  .mark {
    display: grid;
    place-items: center;
    width: 100%;
    height: 100%;
    cursor: pointer;
  }
</style>
