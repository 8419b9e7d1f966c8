<!-- @component Fields of an agent or a schedule that a file changes. -->
<script lang="ts">
  import type { FieldChange } from "$lib/ipc/bindings";

  type Props = { changes: readonly FieldChange[] };
  const { changes }: Props = $props();
</script>

{#each changes as { field, before, after }, index (index)}
  <p><code>{field}</code>: {before ?? "none"} → {after ?? "none"}</p>
{/each}

<style>
  p {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }
</style>
