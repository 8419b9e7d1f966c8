<!-- @component Fields in two columns, or in one on a narrow screen. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { children: Snippet };
  const { children }: Props = $props();
</script>

<div class="columns">{@render children()}</div>

<style>
  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    gap: var(--space-4);
    align-items: start;
  }

  @media (width < 560px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
