<!-- @component Files of one agent in a backup, to download or to put back. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Modal from "$design/Modal.svelte";
  import FileTable from "$features/data/FileTable.svelte";
  import FolderDialog from "$features/data/FolderDialog.svelte";
  import { shortSnapshot } from "$lib/format/data";
  import { describeFile, folderToEnter } from "$lib/format/dataPath";
  import { formatDateMinute } from "$lib/format/time";
  import type { StoredAgent } from "$lib/ipc/bindings";
  import { backup as store } from "$lib/state/backup.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommandOn } from "$lib/state/commands";
  import { fileLabel } from "$lib/state/dataPaths";
  import { Place } from "$lib/state/place";

  import Notes from "./Notes.svelte";

  type Props = {
    /** Id of the opened backup. */
    backup: string;
    /** Computer that has opened the backup; undefined stands for this one. */
    node: string | undefined;
    agent: StoredAgent;
    snapshot: string;
    onback: () => void;
    onclose: () => void;
  };
  const { backup, node, agent, snapshot, onback, onclose }: Props = $props();

  /** Path that the user is about to download; empty for all files. */
  let downloadPath = $state<string>();
  let fault = $state<string | null>(null);
  let hasLiveFolder = $state(false);
  let isAtTop = $state(false);

  const name = $derived(agent.name);
  const when = $derived(formatDateMinute(agent.time));
  const computer = $derived(cluster.nodeName(node ?? cluster.status?.node ?? ""));
  const keepsData = $derived(Boolean(cluster.agent(name)?.data));

  const describe = (path: string) => (path === "" ? `the files of ${name}` : fileLabel(name, path));

  async function read(path: string) {
    const result = await tryCommandOn(node, "backup.files", { backup, snapshot, path });
    isAtTop = path === "";
    if (result.ok && isAtTop)
      hasLiveFolder = result.value.entries.some((file) => file.name === "live");
    return result;
  }

  /** Opens the data of an existing agent at once, since it is all that can be put back. */
  const enter: typeof folderToEnter = (path, entries) => {
    if (path !== "") return folderToEnter(path, entries);
    const hasData = entries.some((file) => file.name === "data");
    return keepsData && hasData && !hasLiveFolder ? "data" : undefined;
  };

  async function download(path: string, folder: string): Promise<string | null> {
    const place = new Place();
    const texts = {
      running: `Downloading ${describe(path)}`,
      done: `Saved ${describe(path)} in ${folder} on ${computer}`,
    };

    const error = store.track(
      await tryCommandOn(node, "backup.get", { backup, snapshot, path, folder }),
      texts,
      node,
    );
    if (error === null && place.isDialogOpen()) onclose();
    return error;
  }

  async function putBack(path: string) {
    const place = new Place();
    const texts = {
      running: `Restoring ${describe(path)}`,
      done: `Restored ${describe(path)} as of ${when}`,
    };

    fault = store.track(
      await tryCommandOn(node, "backup.put", { backup, snapshot, path }),
      texts,
      node,
    );
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="{name} on {when}" wide {onclose}>
  {#if isAtTop}
    <p class="quiet">
      Your files are in <code>data/</code>.
      {#if hasLiveFolder}Folders without snapshots are in <code>live/</code>.{/if}
    </p>
  {/if}
  <FileTable {name} now={now()} {read} {enter}>
    {#snippet actions(path)}
      {#if keepsData && path.startsWith("data/")}
        <Confirm
          label="Restore {path}…"
          action="Restore {describe(path)}"
          sentence="Stops {name}, puts back {describe(
            path,
          )} as of {when}, and starts it again if it ran. The current files stay in its snapshots."
          onconfirm={() => putBack(path)}
        >
          Restore…
        </Confirm>
      {/if}
      <Button small aria-label="Download {path}" onclick={() => (downloadPath = path)}>
        Download…
      </Button>
    {/snippet}
  </FileTable>
  {#snippet footer()}
    {#if fault !== null}<div role="alert"><Notes tone="bad" notes={[fault]} /></div>{/if}
    <Button small onclick={onback}>Back</Button>
    <Button small onclick={() => (downloadPath = "")}>Download all…</Button>
    {#if keepsData}
      <Confirm
        action="Restore all data"
        sentence="Stops {name}, replaces its data with the backup of {when}, and starts it again if it ran. The current files stay in its snapshots. Folders without snapshots aren't changed."
        onconfirm={() => putBack("")}
      >
        Restore all…
      </Confirm>
    {/if}
  {/snippet}
</Modal>

{#if downloadPath !== undefined}
  {const path = $derived(downloadPath)}
  <FolderDialog
    title="Download"
    sentence="Saves {describe(
      path,
    )} as of {when} in a new or empty folder. Nothing else is changed."
    action="Download"
    {computer}
    {node}
    first="~/Downloads/{path === '' ? name : describeFile(path, [])}-{shortSnapshot(snapshot)}"
    onsubmit={(folder) => download(path, folder)}
    onclose={() => (downloadPath = undefined)}
  />
{/if}

<style>
  p {
    margin-bottom: var(--space-2);
  }

  div {
    flex-basis: 100%;
  }
</style>
