<!-- @component Tally of a session: the leading figure, and bars with the threshold to reach. -->
<script lang="ts">
  import { count, percent } from "$lib/format/number";
  import { percentOf } from "$lib/format/session";
  import type { RunTally, TallyRow } from "$lib/ipc/bindings";

  import Gauge from "./Gauge.svelte";

  type Props = { tally: RunTally };
  const { tally }: Props = $props();

  const threshold = $derived(tally.threshold);
  const isPrice = $derived(tally.unit === "price");
  const isShare = $derived(tally.unit.startsWith("‰"));
  /** Row with the most votes, acceptances or points. Prices and resources have no leader. */
  const leader = $derived.by(() => {
    if (isShare) return tally.rows[0];
    if (isPrice || tally.unit === "units given") return undefined;
    const [first, second] = tally.rows.toSorted((a, b) => b.amount - a.amount);
    return first?.amount === second?.amount ? undefined : first;
  });

  function formatAmount({ amount, max }: TallyRow): string {
    if (isShare) return percent(amount / 10);
    return isPrice ? count(amount) : `${count(amount)} of ${count(max)}`;
  }
</script>

{#if leader}
  <p>
    <strong class="number">{formatAmount(leader)}</strong>
    <span class="quiet">
      {isShare || tally.unit === "reviewers" ? leader.label : `for “${leader.label}”`}
    </span>
  </p>
{/if}
{#if tally.rows.length === 0}
  <p class="quiet">Nothing to count yet.</p>
{:else}
  <dl>
    {#each tally.rows as row (row.label)}
      <Gauge
        label={row.label}
        amount={formatAmount(row)}
        share={percentOf(row.amount, row.max)}
        mark={threshold && row.max > 0 ? percentOf(threshold.amount, row.max) : null}
        tone={row === leader ? "ok" : "active"}
      />
    {/each}
  </dl>
  {#if threshold}
    <p class="quiet small">
      The line marks what is needed: {threshold.label}{isPrice
        ? ` ${count(threshold.amount)}`
        : ""}.
    </p>
  {/if}
{/if}

<style>
  strong {
    margin-right: var(--space-1);
    font-size: var(--text-vital);
    line-height: var(--space-6);
  }

  .small {
    padding-top: var(--space-2);
    font-size: var(--text-small);
  }
</style>
