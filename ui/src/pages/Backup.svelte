<!-- @component Backup of the cluster: its set-up, its state, and the ways to restore it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import AgentAges from "$features/backup/AgentAges.svelte";
  import BackupDetails from "$features/backup/BackupDetails.svelte";
  import BackupForm from "$features/backup/BackupForm.svelte";
  import BackupState from "$features/backup/BackupState.svelte";
  import Browser from "$features/backup/Browser.svelte";
  import { BackupDialogs } from "$features/backup/dialogs.svelte";
  import OpenForm from "$features/backup/OpenForm.svelte";
  import RestoreState from "$features/backup/RestoreState.svelte";
  import SheetDialog from "$features/backup/SheetDialog.svelte";
  import { backup, backupReason } from "$lib/state/backup.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { takeIntent } from "$lib/state/route.svelte";

  const POLL_MS = 1_000;

  const dialogs = new BackupDialogs();

  const dialog = $derived(dialogs.current);
  const view = $derived(backup.view);
  const reason = $derived(backupReason());
  const admins = $derived(
    cluster.nodes.filter(({ role }) => role === "admin").map(({ name }) => name),
  );
  const isRestoring = $derived(
    Boolean(backup.restore?.pending) || backup.restore?.transfer?.is_finished === false,
  );

  $effect(() => backup.start(POLL_MS));
  $effect(() => backup.followRestore(POLL_MS));

  $effect(() => {
    if (view === undefined || reason !== null) return;

    if (takeIntent("setup") || takeIntent("edit")) edit();
    else if (takeIntent("restore")) askForSheet();
    else if (takeIntent("sheet")) void dialogs.showSheet();
    else if (takeIntent("browse")) void dialogs.browseOwn();
  });

  function edit() {
    if (view) dialogs.current = { kind: "form", view };
  }

  function askForSheet() {
    dialogs.current = { kind: "open" };
  }
</script>

<div class="page">
  <header>
    <h1>Backup</h1>
    {#if view?.repository ?? view?.former_repository}
      <Button small {reason} onclick={askForSheet}>Restore from another backup…</Button>
    {/if}
  </header>
  {#if !backup.isAdmin}
    <p class="quiet">
      Only an admin can change or restore the backup. To do that, open Covey on {admins.join(
        " or ",
      )}.
    </p>
  {/if}

  <RestoreState onretry={() => dialogs.browseAgain()} />

  {#if view === undefined}
    <p class="quiet" role="status">
      {backup.status?.ok === false ? backup.status.text : "Loading…"}
    </p>
  {:else if view.repository !== null}
    <BackupState {view} {reason} onbrowse={() => dialogs.browseOwn()} />
    <div class="columns">
      <AgentAges {view} {reason} onedit={edit} />
      <BackupDetails {view} {reason} onedit={edit} onsheet={() => dialogs.showSheet()} />
    </div>
  {:else if view.former_repository !== null}
    <div class="off">
      <Empty
        title="Backups are turned off"
        text="Your earlier backups are still in {view.former_repository}."
      >
        <Button look="primary" {reason} onclick={edit}>Turn on again…</Button>
        <Button {reason} onclick={() => dialogs.browseOwn()}>Browse and restore…</Button>
        <Button {reason} onclick={() => dialogs.showSheet()}>Recovery sheet</Button>
      </Empty>
    </div>
  {:else if !isRestoring}
    <div class="off">
      <Empty
        title="Keep a copy outside your home"
        text="Snapshots on your computers don't survive a fire or a theft. Covey can save your data, settings and secrets every night, encrypted, to a disk, a server or the cloud. The free program restic can read the backup, even without Covey."
      >
        <Button look="primary" {reason} onclick={edit}>Set up a backup</Button>
        <Button {reason} onclick={askForSheet}>Restore from a backup</Button>
      </Empty>
    </div>
  {/if}
</div>

{#if dialog?.kind === "form"}
  <BackupForm
    view={dialog.view}
    onsheet={(sheet) => (dialogs.current = { kind: "sheet", sheet })}
    onclose={() => dialogs.close("form")}
  />
{:else if dialog?.kind === "sheet"}
  <SheetDialog sheet={dialog.sheet} onclose={() => dialogs.close("sheet")} />
{:else if dialog?.kind === "open"}
  <OpenForm
    onopen={(opened, node) => dialogs.browse(opened, false, node)}
    onclose={() => dialogs.close("open")}
  />
{:else if dialog?.kind === "browse"}
  <Browser
    opened={dialog.opened}
    isOwn={dialog.isOwn}
    node={dialog.node}
    onclose={() => dialogs.close("browse")}
  />
{/if}

<style>
  .page {
    display: flex;
    flex-direction: column;
    gap: var(--space-3);
    min-height: 100%;
    padding: var(--space-3) var(--space-page) var(--space-6);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
  }

  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-inspector)), 1fr));
    align-items: start;
    gap: var(--space-3);
  }

  .off {
    margin: auto 0;
    overflow-wrap: anywhere;
  }
</style>
