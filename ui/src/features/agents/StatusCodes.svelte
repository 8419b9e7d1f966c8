<!-- @component Shares of the status classes among the responses of a service. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { formatMetric } from "$lib/format/metric";
  import type { SeriesView } from "$lib/ipc/bindings";

  import { statusShares } from "./series";

  type Props = { series: readonly SeriesView[] };
  const { series }: Props = $props();

  const shares = $derived(statusShares(series));
</script>

{#if shares.length > 0}
  <div class="codes">
    <div class="bar" aria-hidden="true">
      {#each shares.filter(({ share }) => share > 0) as { tone, share } (tone)}
        <span style:flex-grow={share} style:background="var(--color-status-{tone})"></span>
      {/each}
    </div>
    <ul aria-label="Status codes">
      {#each shares as { tone, label, share } (tone)}
        <li><StatusMark {tone} {label} /><b class="number">{formatMetric("percent", share)}</b></li>
      {/each}
    </ul>
  </div>
{/if}

<style>
  .codes {
    display: grid;
    gap: var(--space-2);
    margin-bottom: var(--space-4);
  }

  .bar {
    display: flex;
    gap: var(--space-half);
    height: var(--size-meter);
  }

  .bar span {
    min-width: var(--size-stripe);
    border-radius: var(--radius-round);
  }

  ul,
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-6);
    font-size: var(--text-small);
  }

  li {
    gap: var(--space-2);
  }
</style>
