<!--
  @component
  Table. Cells of the class `number` are right-aligned, and those of the class `wrap` wrap instead of
  clipping. As the table narrows, cells of the class `roomy` are hidden first, then those of the
  class `spare`.
-->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = {
    label?: string;
    /** Small rows without lines, for a card or an inspector. */
    dense?: boolean;
    /** `auto` sizes the columns by their content. */
    layout?: "fixed" | "auto";
    children: Snippet;
  };
  const { label, dense = false, layout = "fixed", children }: Props = $props();
</script>

<div class={["room", layout, { dense }]}>
  <table aria-label={label}>{@render children()}</table>
</div>

<style>
  .room {
    container-type: inline-size;
    min-width: 0;
  }

  table {
    width: 100%;
    border-collapse: collapse;
  }

  .fixed table {
    table-layout: fixed;
  }

  table :global(:is(th, td)) {
    overflow: hidden;
    height: var(--size-row);
    padding: 0 var(--space-3) 0 0;
    border-bottom: var(--border-thin) solid var(--color-line);
    font-weight: var(--weight-normal);
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  /* Keeps the text of a selected row clear of the edge of its background. */
  .room:not(.dense) :global(:is(th, td):first-child) {
    padding-left: var(--space-2);
  }

  table :global(thead th) {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  table :global(:is(th, td).number) {
    text-align: right;
  }

  /* Separates a right-aligned column from a left-aligned one after it. */
  @container (width >= 600px) {
    table :global(:is(th, td).number + :not(.number, :has(button))) {
      padding-left: var(--space-3);
    }
  }

  table :global(tr[aria-selected="true"]) {
    background: var(--color-selected);
  }

  .dense {
    font-size: var(--text-small);
  }

  .dense :global(:is(th, td)) {
    height: var(--size-control);
    padding-right: var(--space-2);
    border-bottom: none;
  }

  .room table :global(:is(th, td).wrap) {
    padding-block: var(--space-1);
    overflow-wrap: anywhere;
    white-space: normal;
  }

  @container (width < 600px) {
    table :global(.roomy) {
      display: none;
    }
  }

  @container (width < 360px) {
    table :global(.spare) {
      display: none;
    }
  }
</style>
