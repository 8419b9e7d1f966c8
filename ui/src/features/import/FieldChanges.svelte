<!-- @component Fields of an agent or a schedule that a file changes. -->
<script lang="ts">
  import { describeChange } from "$lib/format/change";
  import type { FieldChange } from "$lib/ipc/bindings";

  type Props = { changes: readonly FieldChange[] };
  const { changes }: Props = $props();
</script>

{#each changes as { field, before, after }, index (index)}
  {const { path, from, to } = $derived(
    describeChange({
      path: field,
      from: before ?? "none",
      to: after ?? "none",
    }),
  )}
  <p>{path}: {from} → {to}</p>
{/each}

<style>
  p {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }
</style>
