<!-- @component Header row of a grid. A click on a sortable column sorts the rows. -->
<script lang="ts" generics="Row">
  import { ariaSort, type Column, type Sort } from "./grid";

  type Props = {
    columns: readonly Column<Row>[];
    sort: Sort | undefined;
    /** Height in pixels, equal for all rows. */
    height: number;
    onsort: (column: Column<Row>) => void;
  };
  let { columns, sort, height = $bindable(), onsort }: Props = $props();
</script>

<div class="head" role="row" aria-rowindex="1" bind:offsetHeight={height}>
  {#each columns as column, i (column.key)}
    <div
      role="columnheader"
      class={{ end: column.align === "end" }}
      aria-colindex={i + 1}
      aria-sort={ariaSort(column, sort)}
    >
      {#if column.order}
        <button type="button" tabindex="-1" onclick={() => onsort(column)}>
          <span class="clip">{column.title}</span>
          {#if sort?.key === column.key}
            <span aria-hidden="true">{sort.descending ? "↓" : "↑"}</span>
          {/if}
        </button>
      {:else}
        <span class={column.hidesTitle ? "unseen" : "clip"}>{column.title}</span>
      {/if}
    </div>
  {/each}
</div>

<style>
  .head {
    position: sticky;
    top: 0;
    z-index: var(--layer-sticky);
    border-bottom: var(--border-thin) solid var(--color-line-strong);
    background: var(--color-surface);
    color: var(--color-text-quiet);
    font-weight: var(--weight-medium);
  }

  button {
    display: inline-flex;
    gap: var(--space-1);
    min-width: 0;
    max-width: 100%;
    min-height: var(--size-control-small);
    align-items: center;
    color: inherit;
    font-weight: inherit;
  }

  button:hover {
    color: var(--color-text);
  }
</style>
