<!-- @component Number of the files of a map, and its first commands. -->
<script lang="ts">
  import { asSentence } from "$lib/format/map";
  import { count, pluralize } from "$lib/format/number";
  import type { MapPreviewView, PreviewMap } from "$lib/ipc/bindings";
  import { tryCommand } from "$lib/state/commands";

  /** Pause in typing after which the folder is read. */
  const TYPING_PAUSE_MS = 250;

  type Props = { request: PreviewMap };
  const { request }: Props = $props();

  let preview = $state.raw<MapPreviewView>();

  $effect(() => {
    const args = request;
    let isLatest = true;
    const read = async () => {
      const result = await tryCommand("map.preview", args);
      if (isLatest)
        preview = result.ok ? result.value : { total: 0, commands: [], problem: result.text };
    };
    const timer = setTimeout(() => void read(), TYPING_PAUSE_MS);
    return () => {
      isLatest = false;
      clearTimeout(timer);
    };
  });
</script>

<div role="status" aria-label="Preview">
  {#if preview === undefined}
    <p class="quiet">Reading the files…</p>
  {:else}
    {#if preview.total > 0}<p>{pluralize(preview.total, "file")}, one job for each</p>{/if}
    {#each preview.commands as command, index (index)}<code>{command}</code>{/each}
    {#if preview.problem !== null}
      <p class="quiet">{asSentence(preview.problem)}</p>
    {:else if preview.total > preview.commands.length}
      <p class="quiet">and {count(preview.total - preview.commands.length)} more</p>
    {/if}
  {/if}
</div>

<style>
  div {
    display: grid;
    gap: var(--space-half);
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
