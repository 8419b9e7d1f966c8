<!-- @component Tally of a session as bars, with the threshold to reach. -->
<script lang="ts">
  import Bars from "$design/Bars.svelte";
  import { count } from "$lib/format/number";
  import { percentOf } from "$lib/format/session";
  import type { RunTally } from "$lib/ipc/bindings";

  type Props = { tally: RunTally };
  const { tally }: Props = $props();

  const threshold = $derived(tally.threshold);
  const rows = $derived(
    tally.rows.map(({ label, amount, max }) => ({
      label,
      amount: `${count(amount)} of ${count(max)}`,
      share: percentOf(amount, max),
      mark: threshold && max > 0 ? percentOf(threshold.amount, max) : null,
    })),
  );
</script>

{#if rows.length === 0}
  <p class="quiet">No results yet.</p>
{:else}
  <Bars {rows} />
  <p class="quiet small">
    In {tally.unit}.{#if threshold}&ensp;The line marks the threshold: {threshold.label}, {count(
        threshold.amount,
      )}.{/if}
  </p>
{/if}

<style>
  .small {
    padding-top: var(--space-2);
    font-size: var(--text-small);
  }
</style>
