<!-- @component Strip of availability. Each cell stacks the states of its time; no outage is too short to show. -->
<script lang="ts">
  import { STATES } from "$lib/format/availability";
  import type { AvailabilityTotals } from "$lib/ipc/bindings";

  type Props = {
    cells: readonly AvailabilityTotals[];
    /** Returns the tooltip of a cell. */
    hint?: (cell: AvailabilityTotals, index: number) => string;
    /** Time of all cells. With it, the time before the first record stays empty within a cell too. */
    spanMs?: number;
    small?: boolean;
  };
  const { cells, hint, spanMs = 0, small = false }: Props = $props();

  /** Index of the cell in which the records begin. */
  const first = $derived(cells.findIndex((cell) => recordedMs(cell) > 0));

  function recordedMs(cell: AvailabilityTotals): number {
    return STATES.reduce((sum, state) => sum + cell[`${state}_ms`], 0);
  }
</script>

<!-- The figures and the outages beside the strip say the same in words. -->
<span class={["strip", { small }]} aria-hidden="true">
  {#each cells as cell, index (index)}
    <span class="cell" title={hint?.(cell, index)}>
      {#if index === first}
        <i style:flex-grow={Math.max(0, spanMs / cells.length - recordedMs(cell))}></i>
      {/if}
      {#each STATES.filter((state) => cell[`${state}_ms`] > 0) as state (state)}
        <i data-state={state} style:flex-grow={cell[`${state}_ms`]}></i>
      {/each}
    </span>
  {/each}
</span>

<style>
  .strip {
    display: flex;
    gap: var(--space-half);
    width: 100%;
    height: var(--space-8);
  }

  .cell {
    display: flex;
    flex: 1;
    flex-direction: column;
    overflow: hidden;
    border-radius: var(--space-half);
    background: var(--color-grid);
  }

  .small {
    gap: var(--border-thin);
    height: var(--space-3);
  }

  [data-state="up"] {
    min-height: var(--space-half);
    background: var(--color-status-ok);
  }

  /* The notch below tells an outage from the rest without its colour. */
  [data-state="down"] {
    min-height: 35%;
    background: var(--color-status-bad);
  }

  [data-state="down"]:not(:last-child) {
    margin-bottom: var(--border-thin);
  }

  [data-state="stopped"] {
    background: var(--color-status-idle);
  }

  [data-state="unknown"] {
    background: repeating-linear-gradient(
      135deg,
      var(--color-status-idle) 0 var(--border-thin),
      transparent var(--border-thin) var(--space-1)
    );
  }
</style>
