<!-- @component Progress and result of a restore or a download, and the confirmation of a restore. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Verdict from "$design/Verdict.svelte";
  import { bytes, pluralize } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateMinute } from "$lib/format/time";
  import { backup, backupReason, cancelRestore } from "$lib/state/backup.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import Buttons from "./Buttons.svelte";
  import Notes from "./Notes.svelte";

  type Props = { onretry: () => void };
  const { onretry }: Props = $props();

  const transfer = $derived(backup.restore?.transfer);
  const pending = $derived(backup.restore?.pending);
  const texts = $derived(
    backup.ownTransfer?.id === transfer?.id && backup.ownTransfer?.node === backup.restoreNode
      ? backup.ownTransfer
      : undefined,
  );
  const reason = $derived(backupReason());
</script>

{#snippet dismiss(onclick: () => void)}
  <Buttons><Button small {onclick}>Dismiss</Button></Buttons>
{/snippet}

{#if transfer?.is_finished === false}
  {const { agent, done_bytes, total_bytes } = $derived(transfer)}
  <Verdict
    tone="active"
    label="In progress"
    sentence={texts?.running ?? "Getting files from the backup"}
  >
    <Bar share={Math.min(100, (100 * done_bytes) / Math.max(1, total_bytes))} />
    <p class="quiet number">
      {bytes(done_bytes)} of {bytes(total_bytes)}{agent === null ? "" : `, now ${agent}`}. You can
      leave this page, but keep Covey running.
    </p>
    <Notes tone="bad" notes={transfer.errors} />
    <Buttons><Button small {reason} onclick={cancelRestore}>Cancel</Button></Buttons>
  </Verdict>
{:else}
  {#if transfer && transfer.id !== backup.closedTransfer}
    {#if transfer.errors.length > 0}
      <Verdict tone="bad" label="Not finished" sentence="Not everything came back from the backup">
        <div role="alert"><Notes tone="bad" notes={transfer.errors} /></div>
        {@render dismiss(() => (backup.closedTransfer = transfer.id))}
      </Verdict>
    {:else if texts?.done}
      <Verdict tone="ok" label="Done" sentence={texts.done}>
        {@render dismiss(() => (backup.closedTransfer = transfer.id))}
      </Verdict>
    {/if}
  {/if}

  {#if backup.isEnding}
    <p class="quiet" role="status">This can take a moment…</p>
  {:else if pending}
    {const rest = $derived(
      pending.is_whole_cluster ? ", and turns on schedules, settings and the nightly backup" : "",
    )}
    <Verdict
      tone="warn"
      label="Waiting for you"
      sentence="Restored {pluralize(
        pending.agents.length,
        'agent',
      )} from the backup of {formatDateMinute(pending.time)}"
    >
      <p>
        The restored <a href={pageHref("agents")}>agents</a> stay stopped until you confirm. If this was
        only a test, discard the restore.
      </p>
      {#if pending.missing.length > 0}
        <Notes tone="bad" notes={[`Not restored: ${pending.missing.join(", ")}`]} />
      {/if}
      <Buttons>
        <Confirm
          look="primary"
          action="Start now"
          sentence="Starts the agents that ran before{rest}. If they still run on your old computers, stop them there first."
          line={commandLineOf("backup.confirm")}
          {reason}
          onconfirm={() => backup.confirm()}
        >
          Confirm and start…
        </Confirm>
        {#if pending.missing.length > 0 || !pending.is_whole_cluster}
          <Button small {reason} onclick={onretry}>Restore more…</Button>
        {/if}
        <Confirm
          action="Discard the restore"
          sentence="Removes the restored agents and secrets from this cluster. The backup stays as it is."
          line={commandLineOf("backup.discard")}
          {reason}
          onconfirm={() => backup.discard()}
        >
          Discard…
        </Confirm>
      </Buttons>
    </Verdict>
  {/if}
{/if}

{#if backup.notes.length > 0}
  <Verdict tone="active" label="After the restore" sentence="Good to know">
    <Notes tone="idle" notes={backup.notes} />
    {@render dismiss(() => (backup.notes = []))}
  </Verdict>
{/if}

<style>
  a {
    text-decoration: underline;
  }
</style>
