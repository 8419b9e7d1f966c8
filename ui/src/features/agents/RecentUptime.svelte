<!-- @component Small strip of an agent's uptime, with its figure. -->
<script lang="ts">
  import { describeTotals, formatRecentUptime, sumOf } from "$lib/format/availability";
  import type { AvailabilityTotals } from "$lib/ipc/bindings";

  import UptimeStrip from "./UptimeStrip.svelte";

  type Props = {
    cells: readonly AvailabilityTotals[];
    spanMs: number;
    /** Shows the figure only after an outage. */
    quiet?: boolean;
  };
  const { cells, spanMs, quiet = false }: Props = $props();

  const totals = $derived(sumOf(cells));
</script>

<span class="uptime" title={describeTotals(totals).join(", ")}>
  <UptimeStrip small {cells} {spanMs} />
  <span class="share">
    {quiet && totals.down_ms === 0 ? "" : formatRecentUptime(totals, spanMs)}
  </span>
</span>

<style>
  .uptime {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: var(--space-1);
    width: 100%;
  }

  /* Strips that lie below each other have the same length. */
  .share {
    min-width: 7ch;
    font-variant-numeric: tabular-nums;
    text-align: right;
    white-space: nowrap;
  }
</style>
