<!-- @component Files of one folder of a snapshot or a backup. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import { bytes, count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { FileListing } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";

  type Props = {
    name: string;
    /** Lists the folder at `path`. */
    read: (path: string) => Promise<Result<FileListing>>;
    now: number;
    actions: Snippet<[path: string]>;
  };
  const { name, read, now, actions }: Props = $props();

  let folders = $state.raw<readonly string[]>([]);
  let listing = $state.raw<Result<FileListing>>();

  $effect(() => {
    let isCurrent = true;
    listing = undefined;
    void read(folders.join("/")).then((result) => {
      if (isCurrent) listing = result;
    });
    return () => (isCurrent = false);
  });
</script>

<nav aria-label="Folder">
  {#each [name, ...folders] as folder, depth (depth)}
    <Button small look="ghost" onclick={() => (folders = folders.slice(0, depth))}>
      {folder}/
    </Button>
  {/each}
</nav>
{#if listing?.ok && listing.value.total > 0}
  {@const { entries, total } = listing.value}
  <Table dense label="Files">
    <thead>
      <tr>
        <th scope="col">Name</th>
        <th scope="col" class="number size spare">Size</th>
        <th scope="col" class="time roomy">Changed</th>
        <th scope="col" class="actions"><span class="unseen">Actions</span></th>
      </tr>
    </thead>
    <tbody>
      {#each entries as { name: file, kind, size, modified } (file)}
        <tr>
          <th scope="row" title={file}>
            {#if kind === "folder"}
              <button type="button" onclick={() => (folders = [...folders, file])}>{file}/</button>
            {:else}{file}{/if}
          </th>
          <td class="number spare">
            <!-- A backup does not know the sizes of its folders. -->
            {#if kind === "link"}link{:else if kind === "file" || size > 0}{bytes(size)}{/if}
          </td>
          <td class="roomy" title={modified ? formatDateTime(modified) : undefined}>
            {modified ? formatTime(modified, now) : ""}
          </td>
          <td class="number">{@render actions([...folders, file].join("/"))}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
  {#if total > entries.length}
    <p class="quiet">
      and {count(total - entries.length)} more; download the folder to see them all
    </p>
  {/if}
{:else}
  <p class="quiet" role="status">
    {listing === undefined ? "Loading…" : listing.ok ? "This folder is empty." : listing.text}
  </p>
{/if}

<style>
  nav {
    display: flex;
    flex-wrap: wrap;
  }

  th button {
    padding: 0;
    border: none;
    background: none;
    color: inherit;
    font: inherit;
    text-decoration: underline;
    cursor: pointer;
  }

  .size {
    width: calc(var(--size-control) * 2.5);
  }

  .time {
    width: 18%;
  }

  .actions {
    width: calc(var(--size-control) * 6.5);
  }
</style>
