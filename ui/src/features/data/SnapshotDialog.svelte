<!-- @component One snapshot: its files and its differences to the newest, to restore or to download. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Modal from "$design/Modal.svelte";
  import Segments from "$design/Segments.svelte";
  import { describeSize, shortSnapshot } from "$lib/format/data";
  import { commandLineOf } from "$lib/format/shell";
  import { formatTime } from "$lib/format/time";
  import type { SnapshotView } from "$lib/ipc/bindings";
  import { discard, readFiles, restore, restoreOverUnsaved } from "$lib/state/data";

  import ChangeTable from "./ChangeTable.svelte";
  import FileTable from "./FileTable.svelte";
  import RestoreFile from "./RestoreFile.svelte";

  type Props = {
    name: string;
    snapshot: SnapshotView;
    /** Id of the newest snapshot, if there is one. */
    newest: string | undefined;
    now: number;
    nodeName: (id: string) => string;
    /** Reason why nothing can be restored. */
    reason: string | null;
    /** The current files cannot be saved, so a restore discards their latest changes. */
    snapshotsFail: boolean;
    /** Receives the path to download; empty: all files. */
    ondownload: (path: string) => void;
    onclose: () => void;
  };
  const {
    name,
    snapshot,
    newest,
    now,
    nodeName,
    reason,
    snapshotsFail,
    ondownload,
    onclose,
  }: Props = $props();

  const PARTS = [
    { value: "changes", label: "Differences" },
    { value: "files", label: "Files" },
  ] as const;
  const historyNote = $derived(
    snapshotsFail
      ? "Snapshots fail, so the changes since the last one are lost for good."
      : "The current files stay in the history.",
  );

  const id = $derived(snapshot.id);
  /** Snapshot to compare with; undefined if this one is the newest. */
  const compareTo = $derived(newest === id ? undefined : newest);
  const when = $derived(formatTime(snapshot.taken, now));
  const line = $derived(
    commandLineOf("data.restore", name, shortSnapshot(id)) +
      (snapshotsFail ? " --discard-unsaved" : ""),
  );
  let part = $state<"changes" | "files">(untrack(() => (compareTo ? "changes" : "files")));

  function restoreAndClose() {
    void (snapshotsFail ? restoreOverUnsaved(name, id, when) : restore(name, id, when));
    onclose();
  }
</script>

{#snippet restorePath(path: string)}
  <RestoreFile {name} {id} {when} {path} {reason} onstart={onclose} />
{/snippet}

<Modal title="Snapshot of {when}" wide {onclose}>
  <div class="parts">
    <p class="quiet">
      Taken on {nodeName(snapshot.node)}: {describeSize(snapshot)}.
    </p>
    {#if compareTo !== undefined}
      <div>
        <Segments label="Show" options={PARTS} value={part} onchange={(next) => (part = next)} />
      </div>
    {/if}
    {#if part === "changes" && compareTo !== undefined}
      <ChangeTable {name} from={id} to={compareTo} isEarlier={snapshot.standing === "earlier"}>
        {#snippet actions({ path, kind })}
          {#if kind !== "added"}{@render restorePath(path)}{/if}
        {/snippet}
      </ChangeTable>
    {:else}
      <FileTable {name} read={(path) => readFiles(name, id, path)} {now}>
        {#snippet actions(path)}
          <Button small aria-label="Download {path}" onclick={() => ondownload(path)}>
            Download…
          </Button>
          {@render restorePath(path)}
        {/snippet}
      </FileTable>
    {/if}
  </div>
  {#snippet footer()}
    {#if snapshot.standing === "removed" || snapshot.standing === "failed_update"}
      {const source = $derived(snapshot.standing === "removed" ? "removed agent" : "failed update")}
      <Confirm
        action="Discard for good"
        sentence="Deletes the data of the {source} on all computers. This cannot be undone."
        line={commandLineOf("data.discard", name, shortSnapshot(id))}
        onconfirm={() => {
          void discard(name, id);
          onclose();
        }}
      >
        Discard…
      </Confirm>
    {/if}
    <Button small onclick={() => ondownload("")}>Download all…</Button>
    <Confirm
      action="Restore all files"
      sentence="Stops {name}, replaces all its files with the snapshot of {when}, and starts it again if it ran. {historyNote}"
      {reason}
      {line}
      onconfirm={() => restoreAndClose()}
    >
      Restore all…
    </Confirm>
  {/snippet}
</Modal>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
  }
</style>
