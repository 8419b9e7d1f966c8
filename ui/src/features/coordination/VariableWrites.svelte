<!-- @component Writes of a variable, each with its writer. -->
<script lang="ts">
  import type { ConflictView, WrittenView } from "$lib/ipc/bindings";
  import { count } from "$lib/format/number";
  import { formatDateTime } from "$lib/format/time";

  type Props = {
    title: string;
    writes: readonly (WrittenView | ConflictView)[];
    nodeName: (id: string) => string;
  };
  const { title, writes, nodeName }: Props = $props();
</script>

<h3>{title}</h3>
<ol>
  {#each writes as write, index (index)}
    <li>
      <span class="quiet">
        {"version" in write ? `Version ${count(write.version)}` : formatDateTime(write.at)}, on {nodeName(
          write.by,
        )}
      </span>
      <code>{write.value}</code>
    </li>
  {/each}
</ol>

<style>
  h3 {
    margin: var(--space-3) 0 var(--space-1);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 2fr);
    gap: var(--space-3);
    padding: var(--space-1) 0;
    border-top: var(--border-thin) solid var(--color-line);
    font-size: var(--text-small);
  }

  code {
    overflow-wrap: anywhere;
    white-space: pre-wrap;
  }
</style>
