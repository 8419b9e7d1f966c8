<!-- @component Virtualized table of agents. The replicas of a service share one row. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { addressOf, STATUSES } from "$lib/format/agent";
  import { pluralize } from "$lib/format/number";
  import type { ProblemView } from "$lib/ipc/bindings";
  import { WEEK_MS, weekOf } from "$lib/state/availability.svelte";

  import AgentAddress from "./AgentAddress.svelte";
  import AppIcon from "./AppIcon.svelte";
  import { agentColumns, fitted } from "./columns";
  import RecentUptime from "./RecentUptime.svelte";
  import { type AgentGroup, isReplicaSet, problemsOf, worstStatus } from "./rows";

  type Props = {
    label?: string;
    groups: readonly AgentGroup[];
    /** Open problems of the cluster. */
    problems: readonly ProblemView[];
    /** Row that was opened last. */
    selected?: string | null;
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
    problems,
    selected = null,
    nodeName,
    onselect,
    onvisible,
    marked,
    marking = false,
    onmark,
    card = false,
  }: Props = $props();

  const longestAddress = $derived(
    groups.reduce((most, { agents }) => Math.max(most, addressOf(agents[0])?.host.length ?? 0), 0),
  );
  const canMark = $derived(marked !== undefined);
  /** A single replica has no uptime of its own. */
  const hasUptime = $derived(
    groups.every(({ id, agents: [first] }) => id === (first.replica_of ?? id)),
  );
  const columns = $derived.by(() => {
    const isUsed: Record<string, boolean> = {
      address: longestAddress > 0,
      mark: canMark,
      uptime: hasUptime,
    };
    const all = agentColumns({
      problems: () => problems,
      nodeName,
      longestAddress,
    });
    return fitted(
      all.filter(({ key }) => isUsed[key] ?? true),
      marking ? "mark" : undefined,
    );
  });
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
  sort={{ key: "state", descending: false }}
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
    {:else if key === "name"}
      <span class="name">
        <AppIcon small agent={group.agents[0]} />
        <span class="clip">
          {isReplicaSet(group)
            ? `${group.id} · ${pluralize(group.agents.length, "copy", "copies")}`
            : group.id}
        </span>
      </span>
    {:else if key === "uptime"}
      {const uptime = $derived(weekOf(group.id))}
      {#if uptime}<RecentUptime cells={uptime.strip} spanMs={WEEK_MS} />{/if}
    {:else if key === "state"}
      {const status = $derived(worstStatus(group))}
      {const [problem] = $derived(problemsOf(group, problems))}
      <span class="health" title={problem?.text}>
        {#if problem && status === "running"}
          <StatusMark tone="warn" label="Problem" />
        {:else}
          <StatusMark {...STATUSES[status]} />
        {/if}
      </span>
    {:else}
      {const address = $derived(addressOf(group.agents[0]))}
      <!-- Not a tab stop: Enter opens the agent's page, which has the same link. -->
      {#if address}<AgentAddress {address} tabindex={-1} />{/if}
    {/if}
  {/snippet}
</DataGrid>

<style>
  .health {
    display: flex;
  }

  .name {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    min-width: 0;
    font-weight: var(--weight-medium);
  }

  .mark {
    display: grid;
    place-items: center;
    width: 100%;
    height: 100%;
    cursor: pointer;
  }
</style>
