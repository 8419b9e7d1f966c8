<!--
  @component
  One snapshot, to restore or to download: its state, or its files and differences to the newest.
-->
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
  import StateText from "./StateText.svelte";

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
    /** The snapshot holds a state, which is restored and exported only as a whole. */
    isState: boolean;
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
    isState,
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
      : `The current ${isState ? "state stays" : "files stay"} in the history.`,
  );

  const id = $derived(snapshot.id);
  /** Snapshot to compare with; undefined for the newest, and for a state. */
  const compareTo = $derived(newest === id || isState ? undefined : newest);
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
      Taken on {nodeName(snapshot.node)}{isState ? "" : `: ${describeSize(snapshot)}`}.
    </p>
    {#if compareTo !== undefined}
      <div>
        <Segments label="Show" options={PARTS} value={part} onchange={(next) => (part = next)} />
      </div>
    {/if}
    {#if isState}
      <StateText {name} snapshot={id} />
    {:else if part === "changes" && compareTo !== undefined}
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
    <Button small onclick={() => ondownload("")}>{isState ? "Export…" : "Download all…"}</Button>
    <Confirm
      action={isState ? "Restore this state" : "Restore all files"}
      sentence="Stops {name}, replaces {isState
        ? 'its state'
        : 'all its files'} with the snapshot of {when}, and starts it again if it ran. {historyNote}"
      {reason}
      {line}
      onconfirm={() => restoreAndClose()}
    >
      {isState ? "Restore…" : "Restore all…"}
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
