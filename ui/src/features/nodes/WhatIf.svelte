<!--
  @component
  Failover preview: the target of each agent if this node were lost, or the reason why it has none.
-->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { FailoverTargetView } from "$lib/ipc/bindings";
  import { count, pluralize } from "$lib/format/number";
  import { whatIfLost } from "$lib/state/commands";
  import { agentHref, nodeHref } from "$lib/state/route.svelte";

  import { groupByTarget } from "./failover";

  type Props = {
    node: string;
    /**
     * Fingerprint of the cluster state that the preview depends on. A change reloads the preview.
     */
    basis: string;
    nodeName: (id: string) => string;
  };
  const { node, basis, nodeName }: Props = $props();

  /** Maximum number of names shown for one group. */
  const MAX_NAMES = 6;

  let targets = $state.raw<readonly FailoverTargetView[]>();
  let fault = $state<string>();
  let expandedGroups = $state.raw<ReadonlySet<string>>(new Set());

  $effect(() => {
    // Reading `basis` makes the effect depend on it.
    void basis;
    let isCurrent = true;
    void whatIfLost(node).then((result) => {
      if (!isCurrent) return;
      fault = result.ok ? undefined : result.text;
      if (result.ok) targets = result.value;
    });
    return () => (isCurrent = false);
  });

  const groups = $derived(groupByTarget(targets ?? []));
  const strandedCount = $derived(
    (targets ?? []).filter(({ to, is_random: isRandom }) => to === null && !isRandom).length,
  );
  const addresses = $derived([...new Set((targets ?? []).flatMap(({ address }) => address ?? []))]);
  /** Longest span of changes that any agent can lose; undefined if none can lose any. */
  const maxLossS = $derived(
    Math.max(0, ...(targets ?? []).map(({ max_loss_s: seconds }) => seconds ?? 0)) || undefined,
  );
</script>

{#if fault}
  <p class="quiet">{fault}</p>
{:else if targets?.length === 0}
  <p class="quiet">No agents to move.</p>
{:else if targets}
  <p class="sum">
    {#if strandedCount === 0}
      {targets.length === 1 ? "1 agent" : `All ${count(targets.length)} agents`} would move to {pluralize(
        groups.length,
        "other computer",
      )}.
    {:else}
      {count(strandedCount)} of {pluralize(targets.length, "agent")} could not move.
    {/if}
  </p>
  {#if addresses.length > 0 || maxLossS !== undefined}
    <p class="sum quiet">
      {#if addresses.length > 0}Devices keep reaching them at {addresses.join(", ")}.{/if}
      {#if maxLossS !== undefined}Changes of the last {pluralize(maxLossS, "second")} can be lost.{/if}
    </p>
  {/if}
  <ul class="groups">
    {#each groups as group (group.key)}
      {const showsAll = $derived(expandedGroups.has(group.key) || group.agents.length <= MAX_NAMES)}
      <li>
        <p class="where">
          <StatusMark
            tone={group.to === null ? "warn" : "ok"}
            label={group.to === null ? "Could not move" : "Would move to"}
            bare
          />
          {#if group.to === null}
            <span>{group.why}</span>
          {:else}
            <a class="clip" href={nodeHref(group.to)}>{nodeName(group.to)}</a>
          {/if}
          <span class="number quiet">{count(group.agents.length)}</span>
        </p>
        <p class="names">
          {#each showsAll ? group.agents : group.agents.slice(0, MAX_NAMES) as agent (agent)}
            <a href={agentHref(agent)}>{agent}</a>
          {/each}
          {#if !showsAll}
            <button
              type="button"
              onclick={() => (expandedGroups = new Set([...expandedGroups, group.key]))}
              aria-label="Show all {group.agents.length} agents"
            >
              {count(group.agents.length - MAX_NAMES)} more
            </button>
          {/if}
        </p>
      </li>
    {/each}
  </ul>
  {#each targets.filter(({ without_services: services }) => services) as target (target.agent)}
    <p class="partial quiet">
      <a href={agentHref(target.agent)}>{target.agent}</a> would run without {target.without_services?.join(
        ", ",
      )}.
    </p>
  {/each}
{/if}

<style>
  .sum {
    margin-bottom: var(--space-2);
  }

  .partial {
    margin-top: var(--space-2);
    overflow-wrap: anywhere;
  }

  .groups {
    display: grid;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  .where {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
    min-width: 0;
  }

  .where .number {
    margin-left: auto;
  }

  .names {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-half) var(--space-2);
    padding-left: var(--space-5);
  }

  button {
    color: var(--color-text-soft);
    text-decoration: underline;
  }
</style>
