<!-- @component Fields of a form that few people need, behind the words "More options". -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { open?: boolean; children: Snippet };
  let { open = $bindable(false), children }: Props = $props();
</script>

<details bind:open>
  <summary>More options</summary>
  <div>{@render children()}</div>
</details>

<style>
  summary {
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  div {
    display: grid;
    gap: var(--space-4);
    padding-top: var(--space-3);
  }
</style>
