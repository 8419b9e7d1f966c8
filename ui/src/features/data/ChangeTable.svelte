<!-- @component Paths that differ between a snapshot and the newest. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Breakable from "$design/Breakable.svelte";
  import Table from "$design/Table.svelte";
  import { CHANGES, LATER_CHANGES } from "$lib/format/data";
  import { count } from "$lib/format/number";
  import type { PathChange, FileChanges } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { readChanges } from "$lib/state/data";
  import { pathLabel } from "$lib/state/dataPaths";

  type Props = {
    name: string;
    /** Ids of the snapshot and of the newest. */
    from: string;
    to: string;
    /** True if the newest snapshot descends from this one. */
    isEarlier?: boolean;
    /** Maximum number of rows. */
    most?: number;
    actions?: Snippet<[PathChange]>;
  };
  const { name, from, to, isEarlier = false, most = Infinity, actions }: Props = $props();

  let response = $state.raw<Result<FileChanges>>();
  /**
   * Both ids as one string. The effect below thus reruns only if an id changes, and not with each
   * poll of the history.
   */
  const pair = $derived(`${from} ${to}`);

  $effect(() => {
    const [from = "", to = ""] = pair.split(" ");
    let isCurrent = true;
    void readChanges(name, from, to).then((result) => {
      if (isCurrent) response = result;
    });
    return () => (isCurrent = false);
  });
</script>

{#if response?.ok && response.value.total > 0}
  {const shownChanges = $derived(response.value.changes.slice(0, most))}
  <Table dense label="Differences">
    <thead>
      <tr>
        <th scope="col" class="path">Path</th>
        <th scope="col">Difference</th>
        {#if actions}<th scope="col" class="actions"><span class="unseen">Actions</span></th>{/if}
      </tr>
    </thead>
    <tbody>
      {#each shownChanges as change (change.path)}
        <tr>
          <th scope="row"><span><Breakable text={pathLabel(name, change.path)} /></span></th>
          <td><span>{(isEarlier ? LATER_CHANGES : CHANGES)[change.kind]}</span></td>
          {#if actions}<td class="number">{@render actions(change)}</td>{/if}
        </tr>
      {/each}
    </tbody>
  </Table>
  {#if response.value.total > shownChanges.length}
    <p class="quiet">and {count(response.value.total - shownChanges.length)} more</p>
  {/if}
{:else}
  <p class="quiet" role="status">
    {response === undefined
      ? "Comparing…"
      : response.ok
        ? "The same files as the newest."
        : response.text}
  </p>
{/if}

<style>
  tbody span {
    overflow-wrap: anywhere;
    white-space: normal;
  }

  .path {
    width: 45%;
  }

  .actions {
    width: calc(var(--size-control) * 3);
  }
</style>
