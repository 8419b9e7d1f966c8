<!-- @component Row of buttons that wraps on a narrow screen. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { children: Snippet };
  const { children }: Props = $props();
</script>

<div>{@render children()}</div>

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }
</style>
