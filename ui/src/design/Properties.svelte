<!-- @component Names and values in two columns; the children are pairs of dt and dd. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { children: Snippet };
  const { children }: Props = $props();
</script>

<dl>{@render children()}</dl>

<style>
  dl {
    display: grid;
    grid-template-columns: minmax(min-content, var(--size-label)) minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-1) var(--space-3);
  }

  dl :global(dt) {
    color: var(--color-text-quiet);
  }

  dl :global(dd) {
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>
