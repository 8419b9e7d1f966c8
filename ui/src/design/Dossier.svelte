<!-- @component Layout of a whole page: a head with actions, the content, and a column of cards. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import BackLink from "./BackLink.svelte";

  type Props = {
    title: string;
    /** Sentence below the title. */
    lead: string;
    /** Page that lists this object. */
    parent?: { label: string; href: string };
    actions?: Snippet;
    side?: Snippet;
    children?: Snippet;
  };
  const { title, lead, parent, actions, side, children }: Props = $props();
</script>

<div class="dossier">
  <header>
    <div class="titles">
      {#if parent}<BackLink {...parent} />{/if}
      <h1>{title}</h1>
      <p class="quiet">{lead}</p>
    </div>
    <div class="actions">{@render actions?.()}</div>
  </header>
  <div class="column">{@render children?.()}</div>
  <div class="column">{@render side?.()}</div>
</div>

<style>
  .dossier {
    display: grid;
    grid-template-columns: minmax(0, 1fr) var(--size-search);
    align-items: start;
    gap: var(--space-4) var(--space-5);
    padding: var(--space-4) var(--space-page) var(--space-6);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    align-items: center;
    gap: var(--space-2) var(--space-4);
  }

  .titles {
    display: grid;
    flex: 1 1 var(--size-search);
    justify-items: start;
    gap: var(--space-1);
    overflow-wrap: anywhere;
  }

  h1 {
    font-size: var(--text-vital);
    line-height: var(--space-6);
  }

  .actions {
    --size-control-small: var(--size-control);

    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }

  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  @media (width < 900px) {
    .dossier {
      grid-template-columns: minmax(0, 1fr);
      gap: var(--space-3);
      padding: var(--space-3) var(--space-page);
    }
  }
</style>
