<!-- @component Place of a computer's snapshots: its free space, its change, and its loss. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Danger from "$design/Danger.svelte";
  import Meter from "$design/Meter.svelte";
  import Note from "$design/Note.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import { bytes } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer, notifyError } from "$lib/state/commands";
  import { manageFault } from "$lib/state/management";
  import { SnapshotDiskState } from "$lib/state/snapshotDisk.svelte";

  import FolderDialog from "./FolderDialog.svelte";

  let isChoosing = $state(false);

  let node = $state<string>();

  const snapshotDisk = $derived(new SnapshotDiskState(node));
  const computer = $derived(cluster.nodeName(node ?? cluster.status?.node ?? ""));
  const isManageable = $derived(manageFault(node) === null);

  $effect(() => (isManageable ? snapshotDisk.follow() : undefined));

  async function moveTo(folder: string): Promise<string | null> {
    const result = await snapshotDisk.chooseDisk(folder, false);
    return result.ok ? null : result.text;
  }

  async function change(folder: string | undefined, lost: boolean): Promise<void> {
    const result = await snapshotDisk.chooseDisk(folder, lost);
    if (!result.ok) notifyError(result);
  }
</script>

<header><ComputerChoice bind:value={node} /></header>
{#if snapshotDisk.view?.ok}
  {const disk = $derived(snapshotDisk.view.value)}
  {const isUsable = $derived(!disk.is_default && !disk.missing.includes(disk.folder))}
  <p>
    {computer} keeps its snapshots in <code>{disk.folder}</code>.
    {#if disk.free_bytes !== null}That disk has {bytes(disk.free_bytes)} free.{/if}
  </p>
  {#each disk.missing as folder (folder)}
    <Note tone="bad">
      <code>{folder}</code> is missing. Mount its disk, and Covey continues. If the disk has a new path,
      choose that path.
    </Note>
  {/each}
  {#if disk.moving}
    {const { folder, percent, failure } = $derived(disk.moving)}
    <Note tone={failure === null ? "moving" : "warn"}>
      Moving the snapshots to <code>{folder}</code>.
      {#if failure !== null}The last attempt failed, and Covey tries again: {failure}{/if}
    </Note>
    <Meter share={percent / 100} text="{percent}%" label="Copied" />
  {:else if disk.roomier}
    <p class="quiet">
      <code>{disk.roomier.folder}</code> has {bytes(disk.roomier.free_bytes)} free.
    </p>
  {/if}
  {#each disk.stragglers as [name, folder] (name)}
    <p class="quiet">The files of {name} are still in <code>{folder}</code>, so keep that disk.</p>
  {/each}

  <div>
    <Button small reason={adminReason()} onclick={() => (isChoosing = true)}>
      Choose another disk…
    </Button>
    {#if disk.missing.length > 0}
      <Danger
        action="Give up the missing disk"
        name={computer}
        reason={adminReason()}
        effects={[
          `${computer} forgets the snapshots and the data that were on that disk.`,
          "Agents continue from their files here, or from the copies on your other computers.",
          "Anything that was only on that disk is lost.",
        ]}
        onconfirm={() => change(isUsable ? disk.folder : undefined, true)}
      >
        The disk is lost…
      </Danger>
    {:else if isUsable || disk.moving}
      <Confirm
        action="Use Covey's folder"
        sentence="The snapshots go back to Covey's own folder. Your agents keep running."
        reason={adminReason()}
        onconfirm={() => change(undefined, false)}
      >
        Back to the default…
      </Confirm>
    {/if}
  </div>

  {#if isChoosing}
    <FolderDialog
      title="Choose the disk for snapshots"
      sentence="Covey creates a folder of its own there, and moves the snapshots into it. Your agents keep running."
      action="Move the snapshots"
      {computer}
      {node}
      first={disk.roomier?.folder ?? ""}
      line={(folder) =>
        commandLineOf("data.set_disk", folder) + (isOtherComputer(node) ? ` --on ${computer}` : "")}
      onsubmit={moveTo}
      onclose={() => (isChoosing = false)}
    />
  {/if}
{:else if isManageable}
  <p class="quiet" role="status">{snapshotDisk.view?.text ?? "Loading…"}</p>
{/if}

<style>
  header:has(:global(select)) {
    margin-bottom: var(--space-3);
  }

  div {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-top: var(--space-2);
  }

  code {
    overflow-wrap: anywhere;
  }
</style>
