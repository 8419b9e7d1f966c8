<!-- @component Snapshots of an agent, the newest first. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import { SNAPSHOT_STATUSES } from "$lib/format/data";
  import { bytes, count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { SnapshotView } from "$lib/ipc/bindings";

  type Props = {
    snapshots: readonly SnapshotView[];
    now: number;
    nodeName: (id: string) => string;
    /** Reason why the files cannot be read. */
    reason: string | null;
    /** The snapshots hold a state, whose files mean nothing to a person. */
    isState?: boolean;
    onopen: (snapshot: SnapshotView) => void;
  };
  const { snapshots, now, nodeName, reason, isState = false, onopen }: Props = $props();
</script>

<Table label="Snapshots">
  <thead>
    <tr>
      <th scope="col">Time</th>
      <th scope="col" class="wide roomy">Note</th>
      {#if !isState}<th scope="col" class="number narrow roomy">Files</th>{/if}
      <th scope="col" class="number size">Size</th>
      <th scope="col" class="wide spare computers">Computers</th>
      <th scope="col" class="actions"><span class="unseen">Actions</span></th>
    </tr>
  </thead>
  <tbody>
    {#each snapshots as snapshot (snapshot.id)}
      {const { id, taken, standing, cause, files, size } = $derived(snapshot)}
      {const nodes = $derived(snapshot.nodes.map(nodeName).join(", "))}
      {const label = $derived(SNAPSHOT_STATUSES[standing])}
      <tr data-snapshot={id} data-status={standing}>
        <th scope="row" title={formatDateTime(taken)}>{formatTime(taken, now)}</th>
        <td class="roomy" title={cause}>
          {#if label !== ""}<b>{label}</b>{/if}
          <span class="quiet">{cause}</span>
        </td>
        {#if !isState}<td class="number roomy">{count(files)}</td>{/if}
        <td class="number">{bytes(size)}</td>
        <td class="spare computers" title={nodes}>{nodes}</td>
        <td class="number">
          <Button
            small
            {reason}
            aria-label="Open the snapshot of {formatTime(taken, now)}"
            onclick={() => onopen(snapshot)}
          >
            Open…
          </Button>
        </td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .wide {
    width: 26%;
  }

  .computers {
    text-indent: var(--space-5);
  }

  .narrow {
    width: 8%;
  }

  .size,
  .actions {
    width: calc(var(--size-control) * 3);
  }
</style>
