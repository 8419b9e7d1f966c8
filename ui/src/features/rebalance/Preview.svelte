<!-- @component Preview of a rebalance: moves, rate and the start button. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Empty from "$design/Empty.svelte";
  import Field from "$design/Field.svelte";
  import { count, pluralize } from "$lib/format/number";
  import { describeDuration, RATES, rateLabel } from "$lib/format/plan";
  import type { NodeView, PlannedMove, RebalancePreview } from "$lib/ipc/bindings";
  import { previewRebalance } from "$lib/state/commands";

  import { agentCountChanges } from "./balance";
  import Balance from "./Balance.svelte";
  import Moves from "./Moves.svelte";

  type Props = {
    nodes: readonly NodeView[];
    /**
     * Fingerprint of the cluster state that the preview depends on. A change reloads the preview.
     */
    basis: string;
    /** Reason why the rebalance cannot be started. */
    reason: string | null;
    nodeName: (id: string) => string;
    onstart: (moves: readonly PlannedMove[], interval_ms: number) => unknown;
  };
  const { nodes, basis, reason, nodeName, onstart }: Props = $props();

  let preview = $state.raw<RebalancePreview>();
  let fault = $state<string>();
  let retryCount = $state(0);
  let intervalMs = $state<number>(RATES[0].interval_ms);

  const moves = $derived(preview?.moves);
  const countChanges = $derived(agentCountChanges(nodes, moves ?? []));
  const restarts = $derived(preview?.restarts ?? 0);
  const immovable = $derived(preview?.immovable ?? []);

  $effect(() => {
    // Reading both values makes the effect depend on them.
    void basis;
    void retryCount;
    let isCurrent = true;
    void previewRebalance().then((result) => {
      if (!isCurrent) return;
      fault = result.ok ? undefined : result.text;
      if (result.ok) preview = result.value;
    });
    return () => (isCurrent = false);
  });
</script>

{#if fault}
  <p class="fault" role="alert">{fault}</p>
  <Button small onclick={() => (retryCount += 1)}>Try again</Button>
{:else if moves === undefined}
  <p class="quiet" role="status">Calculating moves…</p>
{:else if moves.length === 0}
  <div role="status">
    <Empty
      title={immovable.length > 0 ? "No agent can move" : "Already balanced"}
      text={nodes.length === 1
        ? "This is the only computer. Add a second one to spread agents."
        : immovable.length > 0
          ? "The computers are unevenly loaded, but the agents that could move have to stay."
          : "Agents are spread by the weight of the computers."}
    />
  </div>
{:else}
  <p class="sum" role="status">
    {pluralize(moves.length, "agent")} would move.
    {#if restarts > 0}{pluralize(restarts, "agent")} would restart without state.{/if}
    {#if restarts < moves.length}Calls wait while an agent moves with its state.{/if}
  </p>
  <Balance changes={countChanges} {nodeName} />
  <div class="start">
    <Field label="Rate" hint="Takes {describeDuration(moves.length, intervalMs)}.">
      {#snippet children({ id, describedby })}
        <select {id} bind:value={intervalMs} aria-describedby={describedby}>
          {#each RATES as rate (rate.interval_ms)}
            <option value={rate.interval_ms}>{rate.label}</option>
          {/each}
        </select>
      {/snippet}
    </Field>
    <Confirm
      action="Move {pluralize(moves.length, 'agent')}"
      sentence="{pluralize(moves.length, 'agent moves', 'agents move')}{moves.length === 1
        ? ''
        : `, ${rateLabel(intervalMs)}`}. You can pause or end this at any time. Moved agents do not return."
      look="primary"
      {reason}
      onconfirm={() => onstart(moves, intervalMs)}
    >
      Start…
    </Confirm>
  </div>
  {#if reason}<p class="quiet reason">{reason}</p>{/if}
  <h3>Planned order</h3>
  <Moves label="Preview" {moves} {nodeName} />
{/if}
{#if immovable.length > 0}
  <h3>Agents that stay</h3>
  <ul aria-label="Agents that stay">
    {#each immovable as { node, agents, reason } (`${node} ${reason}`)}
      <li><strong>{count(agents)}</strong> on {nodeName(node)}: {reason}</li>
    {/each}
  </ul>
{/if}

<style>
  .sum {
    margin-bottom: var(--space-2);
  }

  .start {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--space-3);
    align-items: start;
    margin-top: var(--space-3);
  }

  /* Aligns the button with the control beside it. */
  .start > :global(.anchor) {
    margin-top: calc(var(--line-body) + var(--space-1) + var(--space-half));
  }

  .fault {
    margin-bottom: var(--space-2);
    color: var(--color-text-bad);
  }

  .reason {
    margin-top: var(--space-1);
    font-size: var(--text-small);
  }

  h3 {
    margin-top: var(--space-4);
  }

  ul {
    display: grid;
    gap: var(--space-1);
    padding: 0;
    list-style: none;
    overflow-wrap: anywhere;
  }
</style>
