<!-- @component Empty state: purpose of the page, the reason why it is empty, and the next step. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { title: string; text: string; children?: Snippet };
  const { title, text, children }: Props = $props();
</script>

<div class="empty">
  <h2>{title}</h2>
  <p>{text}</p>
  {#if children}<div class="ways">{@render children()}</div>{/if}
</div>

<style>
  .empty {
    display: grid;
    justify-items: center;
    align-content: center;
    gap: var(--space-2);
    min-height: 100%;
    padding: var(--space-6) var(--space-4);
    text-align: center;
    text-wrap: pretty;
  }

  h2 {
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  p {
    max-width: var(--size-measure);
    color: var(--color-text-quiet);
  }

  .ways {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: var(--space-2);
    margin-top: var(--space-3);
  }
</style>
