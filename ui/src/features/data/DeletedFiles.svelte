<!-- @component Files that the newest snapshot lacks, each with the last snapshot that has it. -->
<script lang="ts">
  import Breakable from "$design/Breakable.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import { count, pluralize } from "$lib/format/number";
  import { formatTime } from "$lib/format/time";
  import type { SnapshotView } from "$lib/ipc/bindings";
  import { tryCommand } from "$lib/state/commands";
  import { pathLabel } from "$lib/state/dataPaths";

  import RestoreFile from "./RestoreFile.svelte";

  type Props = {
    name: string;
    /** Snapshots, the newest first. */
    snapshots: readonly SnapshotView[];
    now: number;
    /** Reason why nothing can be restored. */
    reason: string | null;
    onclose: () => void;
  };
  const { name, snapshots, now, reason, onclose }: Props = $props();

  /** Most paths that the node lists in one comparison. */
  const MAX_CHANGES = 50_000;
  /** Rows of a few screens; the search field finds the others. */
  const MAX_ROWS = 50;

  let files = $state.raw<readonly { path: string; snapshot: SnapshotView }[]>([]);
  let query = $state("");
  let searchedIds = $state.raw<readonly string[]>([]);
  let isSearching = $state(false);
  let incompleteCount = $state(0);

  const matches = $derived(
    files.filter(({ path }) =>
      pathLabel(name, path).toLowerCase().includes(query.trim().toLowerCase()),
    ),
  );

  // Searches one snapshot at a time, including those that arrive while the dialog is open.
  $effect(() => {
    const next = snapshots.find(
      ({ id, standing }) => standing === "earlier" && !searchedIds.includes(id),
    );
    if (next !== undefined && !isSearching) void search(next);
  });

  async function search(snapshot: SnapshotView) {
    isSearching = true;
    const result = await tryCommand("data.diff", { name, from: snapshot.id, limit: MAX_CHANGES });
    if (!result.ok || result.value.total > MAX_CHANGES) incompleteCount += 1;

    const known = new Set(files.map(({ path }) => path));
    const changes = result.ok ? result.value.changes : [];
    const found = changes.filter(({ kind, path }) => kind === "removed" && !known.has(path));
    files = [...files, ...found.map(({ path }) => ({ path, snapshot }))];

    searchedIds = [...searchedIds, snapshot.id];
    isSearching = false;
  }
</script>

<Modal title="Deleted files of {name}" wide {onclose}>
  <TextField label="Name contains" bind:value={query} />
  <ul>
    {#each matches.slice(0, MAX_ROWS) as { path, snapshot } (path)}
      {const when = $derived(formatTime(snapshot.taken, now))}
      <li>
        <p>
          <Breakable text={pathLabel(name, path)} />
          <span class="quiet">last in the snapshot of {when}</span>
        </p>
        <RestoreFile {name} id={snapshot.id} {when} {path} {reason} onstart={onclose} />
      </li>
    {/each}
  </ul>
  <p class="quiet" role="status">
    {#if isSearching}
      Searching the snapshots…
    {:else if matches.length === 0}
      No deleted file was found. A file that you have just deleted appears after the next snapshot.
    {:else if matches.length > MAX_ROWS}
      Type a name to find one of the other {count(matches.length - MAX_ROWS)}.
    {/if}
    {#if incompleteCount > 0}
      {pluralize(incompleteCount, "snapshot")} could not be searched completely.
    {/if}
  </p>
</Modal>

<style>
  ul {
    display: grid;
    gap: var(--space-2);
    margin-block: var(--space-3);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }
</style>
