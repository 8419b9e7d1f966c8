<!--
  @component
  Data of an agent: pending waits and conflicts, and on request all snapshots with their actions.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Help from "$design/Help.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { isConflict, shortSnapshot, snapshotTime } from "$lib/format/data";
  import { commandLineOf, shellQuote } from "$lib/format/shell";
  import type { DataHistory, SnapshotView } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { download, followHistory, putFolder, putState } from "$lib/state/data";
  import { pathLabel } from "$lib/state/dataPaths";

  import Conflict from "./Conflict.svelte";
  import DeletedFiles from "./DeletedFiles.svelte";
  import FolderDialog from "./FolderDialog.svelte";
  import SnapshotDialog from "./SnapshotDialog.svelte";
  import SnapshotTable from "./SnapshotTable.svelte";
  import StateText from "./StateText.svelte";
  import Waiting from "./Waiting.svelte";

  type Props = {
    name: string;
    /**
     * `decisions` shows only items that wait for the user. `kept` shows the snapshots only if there
     * are any.
     */
    shows: "decisions" | "kept" | "all";
    now: number;
    nodeName: (id: string) => string;
    /** Name of this computer. */
    computer: string;
    /** Reason why the data cannot be read or changed. */
    reason: string | null;
  };
  const { name, shows, now, nodeName, computer, reason }: Props = $props();

  type Dialog =
    | { kind: "put" | "deleted" }
    | { kind: "snapshot"; snapshot: SnapshotView }
    | { kind: "download"; snapshot: SnapshotView; path: string }
    | { kind: "export"; snapshot?: SnapshotView };

  let response = $state.raw<Result<DataHistory>>();
  let dialog = $state.raw<Dialog>();

  const history = $derived(response?.ok ? response.value : undefined);
  const snapshots = $derived(history?.snapshots ?? []);
  const isState = $derived(history?.holds_state ?? false);
  const newest = $derived(snapshots.find(({ standing }) => standing === "newest")?.id);
  /** Latest snapshot that is more than a change while running. A restore or an import adds one. */
  const lastEvent = $derived(snapshots.find(({ cause }) => cause !== "")?.id ?? "");
  const conflicts = $derived(
    snapshots.filter((snapshot) =>
      shows === "decisions" ? snapshot.standing === "conflict" : isConflict(snapshot),
    ),
  );
  const changeReason = $derived(
    reason ??
      (history?.has_agent
        ? null
        : `First start an agent named ${name}, and let it keep its ${isState ? "state" : "files"}.`),
  );

  $effect(() => followHistory(name, (result) => (response = result)));

  const open = (snapshot: SnapshotView) => (dialog = { kind: "snapshot", snapshot });
  /** Opens the export of a snapshot's state; by default of the current state. */
  const openExport = (snapshot?: SnapshotView) =>
    (dialog = { kind: "export", ...(snapshot && { snapshot }) });
  const onclose = () => (dialog = undefined);
</script>

{#if history?.wait}<Waiting {name} wait={history.wait} {now} {nodeName} {reason} />{/if}
{#each conflicts as snapshot (snapshot.id)}
  <Conflict
    {name}
    {snapshot}
    {newest}
    {now}
    {nodeName}
    {reason}
    onopen={() => open(snapshot)}
    onexport={isState ? openExport : undefined}
  />
{/each}

{#if shows === "all" && isState && reason === null}
  <Section title={history?.has_agent ? "Current state" : "Last state"} card>
    {#key `${name} ${lastEvent}`}
      <StateText {name}><Button small onclick={() => openExport()}>Export…</Button></StateText>
    {/key}
  </Section>
{/if}

{#if shows === "all" || (shows === "kept" && snapshots.length > 0)}
  <Section title="Snapshots" card>
    {#snippet tools()}
      {#if history?.has_agent}
        <Button small {reason} onclick={() => (dialog = { kind: "put" })}>
          {isState ? "Import a state…" : "Replace from a folder…"}
        </Button>
      {/if}
      <Help about="snapshots">
        <p>A snapshot is a copy of the agent's {isState ? "state" : "files"} at one moment.</p>
        <p>Covey keeps fewer snapshots as they get older.</p>
        <p>Set up a backup too, in case you lose all your computers.</p>
      </Help>
    {/snippet}
    {#if history?.risk}
      <p class="risk"><StatusMark tone="warn" label="At risk" bare /><span>{history.risk}</span></p>
    {/if}
    {#if snapshots.length > 0 && isState}
      <p class="quiet">To go back to an earlier state, open its snapshot.</p>
      <SnapshotTable {snapshots} {now} {nodeName} {reason} isState onopen={open} />
    {:else if snapshots.length > 0}
      <p class="quiet">
        {#if newest !== undefined}<Button
            small
            {reason}
            onclick={() => (dialog = { kind: "deleted" })}
          >
            Find a deleted file…
          </Button>{/if}
        To undo a change to a file, open a snapshot from before that happened.
      </p>
      <SnapshotTable {snapshots} {now} {nodeName} {reason} onopen={open} />
    {:else}
      <p class="quiet" role="status">
        {response === undefined ? "Loading…" : response.ok ? "No snapshot yet." : response.text}
      </p>
    {/if}
    {#if history && history.silent.length > 0}
      <p class="quiet">
        No answer from {history.silent.map(nodeName).join(", ")}: snapshots may be missing here.
      </p>
    {/if}
  </Section>
{/if}

{#if dialog?.kind === "snapshot"}
  {const { snapshot } = $derived(dialog)}
  <SnapshotDialog
    {name}
    {snapshot}
    {newest}
    {now}
    {nodeName}
    reason={changeReason}
    snapshotsFail={history?.snapshots_fail ?? false}
    {isState}
    ondownload={(path) =>
      isState ? openExport(snapshot) : (dialog = { kind: "download", snapshot, path })}
    {onclose}
  />
{:else if dialog?.kind === "export"}
  {const { snapshot } = $derived(dialog)}
  {const id = $derived(snapshot ? shortSnapshot(snapshot.id) : "newest")}
  {const subject = $derived(
    snapshot ? `the state as of ${snapshotTime(snapshot.taken, now)}` : "the current state",
  )}
  <FolderDialog
    title="Export the state"
    sentence="Saves {subject} as state.json in a new or empty folder. {name} is not changed."
    action="Export"
    {computer}
    first="~/Downloads/{name}-{shortSnapshot(snapshot?.id ?? newest ?? id)}"
    line={(folder) => commandLineOf("data.get", name, id, folder)}
    onsubmit={(folder) => download(name, snapshot?.id ?? id, "", folder)}
    {onclose}
  />
{:else if dialog?.kind === "download"}
  {const { snapshot, path } = $derived(dialog)}
  {const shortId = $derived(shortSnapshot(snapshot.id))}
  <FolderDialog
    title="Download"
    sentence="Saves {path === '' ? 'all files' : pathLabel(name, path)} as of {snapshotTime(
      snapshot.taken,
      now,
    )} in a new or empty folder. {name} is not changed."
    action="Download"
    {computer}
    first="~/Downloads/{name}-{shortId}"
    line={(folder) =>
      commandLineOf("data.get", name, shortId, folder) +
      (path === "" ? "" : ` --path ${shellQuote(path)}`)}
    onsubmit={(folder) => download(name, snapshot.id, path, folder)}
    {onclose}
  />
{:else if dialog?.kind === "deleted"}
  <DeletedFiles {name} {snapshots} {now} reason={changeReason} {onclose} />
{:else if dialog?.kind === "put" && isState}
  <FolderDialog
    title="Import a state into {name}"
    sentence="Stops {name}, replaces its state with the file state.json in this folder, and starts it again if it ran. The current state stays in the history."
    action="Replace the state"
    {computer}
    line={(folder) => commandLineOf("data.put", name, folder)}
    onsubmit={(folder) => putState(name, folder)}
    {onclose}
  />
{:else if dialog?.kind === "put"}
  <FolderDialog
    title="Put a folder into {name}"
    sentence="Stops {name}, replaces all its files with a copy of this folder, and starts it again if it ran. The current files stay in the history. Excluded files and files behind links aren't copied."
    action="Replace the files"
    {computer}
    line={(folder) => commandLineOf("data.put", name, folder)}
    onsubmit={(folder) => putFolder(name, folder)}
    {onclose}
  />
{/if}

<style>
  .risk {
    display: grid;
    grid-template-columns: max-content minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }
</style>
