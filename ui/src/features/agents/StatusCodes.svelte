<!-- @component Shares of the status classes among the responses of a service. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { formatMetric } from "$lib/format/metric";
  import type { SeriesView } from "$lib/ipc/bindings";

  import { statusShares } from "./series";

  type Props = { series: readonly SeriesView[] };
  const { series }: Props = $props();

  const shares = $derived(statusShares(series));
  /** Never rounds up to all requests. */
  const formatShare = (share: number) =>
    share > 99 && share < 100 ? "> 99 %" : formatMetric("percent", share);
</script>

{#if shares.length > 0}
  <ul aria-label="Status codes">
    {#each shares as { tone, label, total, share } (tone)}
      <li>
        <StatusMark {tone} {label} />
        <b class="number">{formatMetric("count", total)}</b>
        <span class="number quiet">{formatShare(share)}</span>
      </li>
    {/each}
  </ul>
{/if}

<style>
  ul,
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  ul {
    gap: var(--space-1) var(--space-6);
    margin-bottom: var(--space-4);
  }
</style>
