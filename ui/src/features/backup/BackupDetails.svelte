<!-- @component Storage, schedule and last results of the backup, and the actions that manage it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Popover from "$design/Popover.svelte";
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import { describeRetention, OUTCOMES } from "$lib/format/backup";
  import { bytes } from "$lib/format/number";
  import { formatZone } from "$lib/format/schedule";
  import { commandLineOf } from "$lib/format/shell";
  import { ago, coarseSpan } from "$lib/format/time";
  import type { BackupResult, BackupView } from "$lib/ipc/bindings";
  import { checkBackup, turnOffBackup } from "$lib/state/backup.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import Buttons from "./Buttons.svelte";

  type Props = { view: BackupView; reason: string | null; onedit: () => void; onsheet: () => void };
  const { view, reason, onedit, onsheet }: Props = $props();

  function describe(result: BackupResult | null, success: string): string {
    if (result === null) return "None yet";

    const outcome = result.outcome === "complete" ? success : OUTCOMES[result.outcome];
    return `${ago(result.ended, now())} on ${cluster.nodeName(result.node)}: ${outcome}`;
  }

  function check(all: boolean, close: () => void) {
    close();
    void checkBackup(all);
  }
</script>

<Section title="Storage and schedule" card>
  <Properties>
    <dt>Saved in</dt>
    <dd><code>{view.repository}</code>{view.computer ? ` on ${view.computer}` : ""}</dd>
    {#if view.stored_bytes !== null}
      <dt>Space used</dt>
      <dd>{bytes(view.stored_bytes)}</dd>
    {/if}
    <dt>Runs</dt>
    <dd>Every day at {view.options.time} ({formatZone(view.options.zone)})</dd>
    <dt>Keeps</dt>
    <dd>{describeRetention(view.options.retention)}</dd>
    <dt>Last backup</dt>
    <dd>{describe(view.last_run, "saved and verified")}</dd>
    {#if view.next_run !== null && view.progress === null}
      <dt>Next backup</dt>
      <dd>{view.next_run > now() ? `In ${coarseSpan(view.next_run - now())}` : "Due now"}</dd>
    {/if}
    <dt>Last check</dt>
    <dd>
      {view.last_check === null
        ? "None yet. Every week, Covey looks for damage that has occurred since."
        : describe(view.last_check, "no damage found")}
    </dd>
  </Properties>

  <footer>
    <Buttons>
      <Button small {reason} onclick={onsheet}>Recovery sheet</Button>
      <Button small {reason} onclick={onedit}>Edit…</Button>
      <Popover label="Check the backup">
        {#snippet trigger({ open, opened })}
          <Button
            small
            reason={reason ?? (view.progress && "A backup or a check is running.")}
            aria-haspopup="dialog"
            aria-expanded={opened}
            onclick={open}
          >
            Check…
          </Button>
        {/snippet}
        {#snippet body({ close })}
          <p>
            Every week, Covey reads a part of the backup to find damage. Checking everything
            downloads the whole backup, which your provider may charge for.
          </p>
          <Buttons>
            <Button data-first onclick={() => check(false, close)}>Check a part</Button>
            <Button onclick={() => check(true, close)}>Check everything</Button>
          </Buttons>
        {/snippet}
      </Popover>
      <Confirm
        action="Turn off backups"
        sentence="Covey makes no more backups. The existing ones stay, and you can still restore them."
        line={commandLineOf("backup.off")}
        {reason}
        onconfirm={turnOffBackup}
      >
        Turn off…
      </Confirm>
    </Buttons>
  </footer>
</Section>

<style>
  footer {
    margin-top: var(--space-3);
  }

  p {
    margin-bottom: var(--space-3);
  }
</style>
