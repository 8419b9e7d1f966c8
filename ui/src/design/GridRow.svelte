<!-- @component Row of a grid. A cell shows the text of its column, or else what `cell` draws. -->
<script lang="ts" generics="Row">
  import type { Snippet } from "svelte";

  import type { Column } from "./grid";

  type Props = {
    row: Row;
    columns: readonly Column<Row>[];
    /** Index among all rows. */
    index: number;
    /** Distance from the first row, in pixels. */
    top: number;
    /** True for the row that the Tab key reaches. */
    active: boolean;
    selected: boolean;
    cell: Snippet<[Row, string]> | undefined;
    onchoose: () => void;
  };
  const { row, columns, index, top, active, selected, cell, onchoose }: Props = $props();
</script>

<div
  class="row"
  role="row"
  tabindex={active ? 0 : -1}
  data-active={active}
  aria-rowindex={index + 2}
  aria-selected={selected}
  style:transform="translateY({top}px)"
  onclick={({ target }) => {
    // A click on the label of a control in a cell does not open the row.
    if (!(target instanceof Element && target.closest("label"))) onchoose();
  }}
  onkeydown={undefined}
>
  {#each columns as column, i (column.key)}
    <div role="gridcell" class={{ end: column.align === "end" }} aria-colindex={i + 1}>
      {#if column.text}
        <span class={["clip", column.look]}>{column.text(row)}</span>
      {:else}
        {@render cell?.(row, column.key)}
      {/if}
    </div>
  {/each}
</div>

<style>
  .row {
    position: absolute;
    inset: 0 0 auto;
    border-bottom: var(--border-thin) solid var(--color-line);
    cursor: pointer;
    contain: layout style;
  }

  .row:hover {
    background: var(--color-hover);
  }

  .row[aria-selected="true"] {
    background: var(--color-selected);
  }

  .row:focus-visible {
    outline-offset: calc(-1 * var(--border-focus));
  }

  /* Containment keeps a change of one cell from reflowing the others. */
  [role="gridcell"] {
    height: 100%;
    contain: strict;
  }

  .strong {
    font-weight: var(--weight-medium);
  }
</style>
