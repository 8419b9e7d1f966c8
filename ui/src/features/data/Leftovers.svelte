<!-- @component Files that an agent or a job left behind. Shows nothing if there are none. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import { bytes } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateTime } from "$lib/format/time";
  import type { LeftoverView } from "$lib/ipc/bindings";
  import { downloadLeftover, followLeftovers, removeLeftover } from "$lib/state/data";

  import FolderDialog from "./FolderDialog.svelte";

  /** Name of an agent, or number of a job. */
  const { origin }: { origin: string | number } = $props();

  let leftovers = $state.raw<readonly LeftoverView[]>([]);
  let downloadId = $state<string>();

  const isJob = $derived(typeof origin === "number");

  $effect(() => {
    leftovers = [];
    const filter = typeof origin === "number" ? { job: origin } : { agent: origin };
    return followLeftovers(filter, (list) => (leftovers = list));
  });

  function fate({ is_held, expires }: LeftoverView): string {
    if (is_held) return "kept until you dismiss the problem";
    return expires === null ? "excluded from snapshots" : `kept until ${formatDateTime(expires)}`;
  }

  async function remove(id: string) {
    if (await removeLeftover(id)) leftovers = leftovers.filter((leftover) => leftover.id !== id);
  }
</script>

{#if leftovers.length > 0}
  <Section title={isJob ? "Files that the job wrote" : "Leftover files"} card={!isJob}>
    {#if leftovers.some(({ is_held }) => is_held)}
      <p class="quiet">
        Earlier containers of {origin} wrote these files outside of their volumes. If it needs them, add
        a volume for their folder, and copy them in.
      </p>
    {:else if !isJob && leftovers.some(({ expires }) => expires !== null)}
      <p class="quiet">
        {origin} wrote these files in earlier runs. Without “Keep the files that it writes”, each start
        begins with a fresh folder.
      </p>
    {/if}
    {#each leftovers as leftover (leftover.id)}
      {const { id, names, files, size, folder } = $derived(leftover)}
      <div class="leftover">
        <p title={folder}>
          {names.join(", ")}{files > names.length ? ` and ${files - names.length} more` : ""}
          <span class="quiet">{bytes(size)}, {fate(leftover)}</span>
        </p>
        <Button small onclick={() => (downloadId = id)}>Download…</Button>
        <Confirm
          action="Delete for good"
          sentence="Deletes the only copy of these files. This cannot be undone."
          line={commandLineOf("leftover.remove", id)}
          onconfirm={() => void remove(id)}
        >
          Delete…
        </Confirm>
      </div>
    {/each}
  </Section>
{/if}

{#if downloadId !== undefined}
  {const id = $derived(downloadId)}
  <FolderDialog
    title="Download"
    sentence="Saves the files in a new or empty folder."
    action="Download"
    computer="this computer"
    first="~/Downloads/{isJob ? 'job-' : ''}{origin}-{id}"
    line={(folder) => commandLineOf("leftover.get", id, folder)}
    onsubmit={(folder) => downloadLeftover(id, folder)}
    onclose={() => (downloadId = undefined)}
  />
{/if}

<style>
  .leftover {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  .leftover p {
    flex: auto;
    overflow-wrap: anywhere;
  }
</style>
