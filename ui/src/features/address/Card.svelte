<!-- @component Card of the address page: paragraphs, with buttons beside the title. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Section from "$design/Section.svelte";

  type Props = { title: string; buttons?: Snippet; children: Snippet };
  const { title, buttons, children }: Props = $props();
</script>

<Section {title} card>
  {#snippet tools()}<div class="buttons">{@render buttons?.()}</div>{/snippet}
  <div class="body">{@render children()}</div>
</Section>

<style>
  /* On a phone, three buttons need a row of their own. */
  :global(header):has(.buttons) {
    flex-wrap: wrap;
  }

  .buttons {
    display: flex;
    flex-wrap: wrap;
    justify-content: end;
    gap: var(--space-2);
  }

  .body {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
  }
</style>
