<!-- @component Values that an edit changes, before the edit is applied. -->
<script lang="ts">
  import type { Change } from "$lib/format/change";

  type Props = { name: string; changes: readonly Change[] };
  const { name, changes }: Props = $props();
</script>

{#if changes.length > 0}
  <section aria-label="Changes">
    <p>Updates {name} with these changes:</p>
    <ul>
      {#each changes as { path, from, to }, index (index)}
        <li>{path}: <span class="quiet">{from}</span> → {to}</li>
      {/each}
    </ul>
  </section>
{/if}

<style>
  section {
    padding: var(--space-2) var(--space-3);
    border-left: var(--size-stripe) solid var(--color-status-active);
    border-radius: var(--radius-small);
    background: var(--color-soft-active);
    font-size: var(--text-small);
  }

  ul {
    display: grid;
    gap: var(--space-1);
    margin-top: var(--space-1);
  }

  li {
    overflow-wrap: anywhere;
  }
</style>
