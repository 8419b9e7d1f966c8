<!-- @component Differences between the containers of a stack and those that its adoption creates. -->
<script lang="ts">
  import Folded from "$design/Folded.svelte";
  import { pluralize } from "$lib/format/number";
  import type { Adoption } from "$lib/ipc/bindings";

  type Props = { adoption: Adoption };
  const { adoption }: Props = $props();
</script>

<div>
  {#if adoption.new_ports}
    <ul aria-label="New ports">
      {#each adoption.new_ports as sentence (sentence)}<li>{sentence}</li>{/each}
    </ul>
  {/if}
  {#if adoption.differences.length > 0}
    <h3>The file differs from the containers</h3>
    <ul>
      {#each adoption.differences as sentence, index (index)}<li>{sentence}</li>{/each}
    </ul>
  {/if}
  {#each Object.entries(adoption.written_files) as [service, { paths, total }] (service)}
    <Folded open label="{service} has {pluralize(total, 'file')} outside of its volumes">
      <p>The new container starts without these files. The old container keeps them for a week.</p>
      <ul>
        {#each paths as path (path)}<li><code>{path}</code></li>{/each}
        {#if total > paths.length}<li>and {total - paths.length} more</li>{/if}
      </ul>
    </Folded>
  {/each}
</div>

<style>
  div {
    display: grid;
    gap: var(--space-2);
  }

  ul {
    padding-left: var(--space-5);
    font-size: var(--text-small);
    list-style: disc;
  }
</style>
