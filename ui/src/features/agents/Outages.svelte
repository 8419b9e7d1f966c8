<!-- @component Outages of an agent, newest first: cause, length, what Covey did, and lost data. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { describeData, hasLostData, outageLength } from "$lib/format/availability";
  import { count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { Outage } from "$lib/ipc/bindings";

  type Props = {
    outages: readonly Outage[];
    /** Number of outages in the range, which may exceed those listed. */
    total: number;
    now: number;
  };
  const { outages, total, now }: Props = $props();

  /** Outages that are shown at first, so that the charts below stay in reach. */
  const FOLDED_COUNT = 3;

  let isUnfolded = $state(false);
  const shown = $derived(isUnfolded ? outages : outages.slice(0, FOLDED_COUNT));
</script>

<ul aria-label="Outages">
  {#each shown as outage, index (index)}
    <li>
      <p class="when">
        <strong class={{ bad: outage.is_ongoing }}>{outageLength(outage)}</strong>
        <span class="quiet" title={formatDateTime(outage.from)}>
          {formatTime(outage.from, now)}
        </span>
      </p>
      <div>
        <p>{outage.cause}</p>
        <p class="quiet">
          {outage.action}.
          {#if outage.data}
            <span class={{ bad: hasLostData(outage.data) }}>{describeData(outage.data, now)}</span>
          {/if}
        </p>
      </div>
    </li>
  {/each}
</ul>
{#if shown.length < outages.length}
  <Button small onclick={() => (isUnfolded = true)}>
    Show {count(outages.length - shown.length)} more
  </Button>
{:else if outages.length < total}
  <p class="quiet">These are the latest {count(outages.length)} of {count(total)} outages.</p>
{/if}

<style>
  li {
    display: grid;
    grid-template-columns: var(--size-label) minmax(0, 1fr);
    gap: 0 var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
    overflow-wrap: anywhere;
  }

  .when {
    display: flex;
    flex-direction: column;
    gap: 0 var(--space-2);
    font-variant-numeric: tabular-nums;
  }

  .bad {
    color: var(--color-text-bad);
  }

  @media (width < 560px) {
    li {
      grid-template-columns: minmax(0, 1fr);
    }

    .when {
      flex-direction: row;
    }
  }
</style>
