<!-- @component Files of one folder of a snapshot or a backup. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import { folderToEnter } from "$lib/format/dataPath";
  import { bytes, count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { FileListing } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { fileLabel } from "$lib/state/dataPaths";

  type Props = {
    name: string;
    /** Lists the folder at `path`. */
    read: (path: string) => Promise<Result<FileListing>>;
    /** Returns the folder to show instead of a listing. */
    enter?: typeof folderToEnter;
    now: number;
    actions: Snippet<[path: string]>;
  };
  const { name, read, enter = folderToEnter, now, actions }: Props = $props();

  let folders = $state.raw<readonly string[]>([]);
  let listing = $state.raw<Result<FileListing>>();
  /** False after a step back up, which would otherwise lead down again. */
  let mayEnter = true;

  $effect(() => {
    let isCurrent = true;
    listing = undefined;
    const path = folders.join("/");
    void read(path).then((result) => {
      if (!isCurrent) return;

      const next = mayEnter && result.ok ? enter(path, result.value.entries) : undefined;
      if (next === undefined) listing = result;
      else open([...folders, next]);
    });
    return () => (isCurrent = false);
  });

  function open(next: readonly string[]) {
    mayEnter = next.length > folders.length;
    folders = next;
  }
</script>

<nav aria-label="Folder">
  {#each [name, ...folders] as folder, depth (depth)}
    {const parents = $derived(folders.slice(0, depth))}
    <Button small look="ghost" onclick={() => open(parents)}>
      {depth === 0 ? folder : fileLabel(name, parents.join("/"))}/
    </Button>
  {/each}
</nav>
{#if listing?.ok && listing.value.total > 0}
  {const { entries, total } = $derived(listing.value)}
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
        {const path = $derived([...folders, file].join("/"))}
        {const label = $derived(fileLabel(name, path))}
        <tr>
          <th scope="row" title={label}>
            {#if kind === "folder"}
              <button type="button" onclick={() => open([...folders, file])}>{label}/</button>
            {:else}{label}{/if}
          </th>
          <td class="number spare">
            <!-- A backup does not know the sizes of its folders. -->
            {#if kind === "link"}link{:else if kind === "file" || size > 0}{bytes(size)}{/if}
          </td>
          <td class="roomy" title={modified ? formatDateTime(modified) : undefined}>
            {modified ? formatTime(modified, now) : ""}
          </td>
          <td class="number">{@render actions(path)}</td>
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
