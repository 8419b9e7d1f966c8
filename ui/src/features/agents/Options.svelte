<!-- @component Collapsed fields that expand on a click or a validation error. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = {
    title: string;
    /** Summary of the values. */
    note?: string;
    faults: readonly (string | undefined)[];
    children: Snippet;
  };
  const { title, note, faults, children }: Props = $props();

  let opened = $state(false);
  const faulty = $derived(faults.some((fault) => fault !== undefined));
</script>

<details bind:open={() => opened || faulty, (open) => (opened = open)}>
  <summary>
    <span>{title}</span>
    {#if note}<span class="quiet">{note}</span>{/if}
  </summary>
  <div class="grid">{@render children()}</div>
</details>

<style>
  summary {
    width: fit-content;
    color: var(--color-text-soft);
    cursor: pointer;
  }

  summary .quiet {
    margin-left: var(--space-2);
  }

  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(var(--size-card), 1fr));
    align-items: start;
    gap: var(--space-3) var(--space-4);
    padding-top: var(--space-3);
  }
</style>
