<!--
  @component
  Archives of the clusters that this computer left, with the action to replay them.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import {
    archiveLines,
    type ArchiveLine,
    describeConflict,
    describeReplay,
  } from "$lib/format/joining";
  import { pluralize } from "$lib/format/number";
  import { ago, formatDateTime } from "$lib/format/time";
  import type { Archive, ArchiveRow, Replayed } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";

  type Props = {
    archives: readonly ArchiveRow[];
    now: number;
    /** Reason why archives cannot be replayed. */
    reason: string | null;
    onread: (id: number) => Promise<Result<Archive>>;
    onreplay: (id: number) => Promise<Result<Replayed>>;
  };
  const { archives, now, reason, onread, onreplay }: Props = $props();

  let openArchive = $state.raw<{ id: number; lines: ArchiveLine[] }>();
  let lastReplay = $state.raw<{ id: number; replayed: Replayed }>();
  let fault = $state<string | null>(null);

  async function toggleArchive(id: number): Promise<void> {
    if (openArchive?.id === id) {
      openArchive = undefined;
      return;
    }
    const result = await onread(id);
    fault = result.ok ? null : result.text;
    if (result.ok) openArchive = { id, lines: archiveLines(result.value) };
  }

  async function replay(id: number): Promise<void> {
    const result = await onreplay(id);
    fault = result.ok ? null : result.text;
    if (result.ok) lastReplay = { id, replayed: result.value };
  }
</script>

<ul>
  {#each archives as archive (archive.id)}
    {const lines = $derived(openArchive?.id === archive.id ? openArchive.lines : undefined)}
    {const replayed = $derived(lastReplay?.id === archive.id ? lastReplay.replayed : undefined)}
    <li>
      <header>
        <h3>{archive.cluster_name}</h3>
        <span class="quiet" title={formatDateTime(archive.id)}>left {ago(archive.id, now)}</span>
        {#if archive.others > 0}
          <span class="quiet">{pluralize(archive.others, "other member")}</span>
        {/if}
        <span class="actions">
          <Button
            small
            aria-expanded={lines !== undefined}
            aria-label="Show archive of {archive.cluster_name}"
            onclick={() => toggleArchive(archive.id)}
          >
            {lines ? "Hide" : "Show"}
          </Button>
          <Button
            small
            {reason}
            aria-label="Restore archive of {archive.cluster_name}"
            onclick={() => replay(archive.id)}
          >
            Restore
          </Button>
        </span>
      </header>
      {#if lines?.length === 0}
        <p class="quiet">Nothing to restore.</p>
      {:else if lines}
        <Table dense label="Archive of {archive.cluster_name}">
          <tbody>
            {#each lines as line (`${line.kind} ${line.name}`)}
              <tr>
                <th scope="row" title={line.name}>{line.name}</th>
                <td class="quiet">{line.kind}</td>
                <td title={line.value}>{line.value}</td>
              </tr>
            {/each}
          </tbody>
        </Table>
      {/if}
      {#if replayed}
        <p role="status">{describeReplay(replayed)}</p>
        {#if replayed.conflicts.length > 0}
          <ul aria-label="Conflicts" class="conflicts">
            {#each replayed.conflicts as conflict (`${conflict.kind} ${conflict.name}`)}
              <li><strong>{conflict.name}</strong> {describeConflict(conflict)}</li>
            {/each}
          </ul>
        {/if}
      {/if}
    </li>
  {/each}
</ul>
{#if fault}<p role="status" class="fault">{fault}</p>{/if}
<p class="quiet">
  Restoring adds only what this cluster does not have. Locks and barriers are not restored.
</p>

<style>
  ul {
    display: grid;
    gap: var(--space-3);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-3);
    align-items: baseline;
  }

  h3 {
    overflow-wrap: anywhere;
  }

  .actions {
    display: flex;
    gap: var(--space-2);
    margin-left: auto;
  }

  p {
    margin-top: var(--space-2);
    font-size: var(--text-small);
  }

  .conflicts {
    gap: var(--space-1);
    margin-top: var(--space-1);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .fault {
    color: var(--color-status-bad);
  }
</style>
