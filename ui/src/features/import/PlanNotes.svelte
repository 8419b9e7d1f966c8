<!-- @component Notes of a plan, grouped by their kind. -->
<script lang="ts">
  import type { ImportNote } from "$lib/ipc/bindings";

  import { sentencesOf } from "./plan";

  type Props = { notes: readonly ImportNote[] };
  const { notes }: Props = $props();

  const KINDS = [
    { kind: "to_do", title: "Before you start", open: true },
    { kind: "left_out", title: "Left out", open: true },
    { kind: "changed", title: "What Covey does differently", open: true },
    { kind: "not_taken_over", title: "Ignored", open: false },
  ] as const;
</script>

{#each KINDS as { kind, title, open } (kind)}
  {const sentences = $derived(sentencesOf({ notes }, kind))}
  {#if sentences.length > 0}
    <details {open} class={{ warn: kind === "to_do" }}>
      <summary>{title} <span class="quiet">({sentences.length})</span></summary>
      <ul>
        {#each sentences as sentence, index (index)}<li>{sentence}</li>{/each}
      </ul>
    </details>
  {/if}
{/each}

<style>
  summary {
    width: fit-content;
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  ul {
    padding: var(--space-1) 0 0 var(--space-5);
    color: var(--color-text-soft);
    font-size: var(--text-small);
    list-style: disc;
  }

  .warn {
    padding: var(--space-2) var(--space-3);
    border-left: var(--size-stripe) solid var(--color-status-warn);
    border-radius: var(--radius-small);
    background: var(--color-soft-warn);
  }
</style>
