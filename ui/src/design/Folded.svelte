<!-- @component Fields of a form that few people need, behind a label. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { label?: string; open?: boolean; children: Snippet };
  let { label = "More options", open = $bindable(false), children }: Props = $props();
</script>

<details bind:open>
  <summary>{label}</summary>
  <div>{@render children()}</div>
</details>

<style>
  summary {
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-4);
    padding-top: var(--space-3);
  }
</style>
