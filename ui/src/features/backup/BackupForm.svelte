<!-- @component Form that sets up the backup, or changes it. -->
<script lang="ts">
  import { untrack } from "svelte";

  import CheckField from "$design/CheckField.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Folded from "$design/Folded.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import FormDialog from "$features/jobs/FormDialog.svelte";
  import { describeRetention } from "$lib/format/backup";
  import { formatZone } from "$lib/format/schedule";
  import type { BackupMount, BackupView, RecoverySheet } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommandOn } from "$lib/state/commands";
  import { manageFault, suggestedComputer } from "$lib/state/management";
  import { notify } from "$lib/state/notices.svelte";
  import { Place } from "$lib/state/place";

  import { draftFault, draftOf, isOnComputer, targetOf } from "./target";
  import TargetFields from "./TargetFields.svelte";

  type Props = {
    view: BackupView;
    /** Receives the new recovery sheet, if the storage or the password is new. */
    onsheet: (sheet: RecoverySheet) => void;
    onclose: () => void;
  };
  const { view, onsheet, onclose }: Props = $props();

  const before = untrack(() => view);
  const isOn = before.repository !== null;
  const address = before.repository ?? before.former_repository;
  // A server often runs on UTC, while the night is where the user lives.
  const zone =
    address === null ? new Intl.DateTimeFormat().resolvedOptions().timeZone : before.options.zone;

  let draft = $state(draftOf(address ?? ""));
  let chosenNode = $state(
    cluster.nodes.find(({ name }) => name === before.computer)?.id ?? suggestedComputer(),
  );
  let changesTarget = $state(address === null);
  let time = $state(before.options.time);
  let password = $state("");
  let showsMore = $state(false);
  const retention = $state({ ...before.options.retention });
  let mounts = $state.raw(before.options.mounts);

  const node = $derived(changesTarget && isOnComputer(draft.kind) ? chosenNode : undefined);

  const isSame = (a: BackupMount, b: BackupMount) => a.agent === b.agent && a.source === b.source;

  function choose(mount: BackupMount, isChosen: boolean) {
    mounts = isChosen ? [...mounts, mount] : mounts.filter((other) => !isSame(other, mount));
  }

  function findFault(): string | null {
    if (time === "") return "Enter a time.";
    if (!Object.values(retention).every((count) => Number.isInteger(count) && count >= 0))
      return "Enter how many daily, weekly and monthly backups to keep.";
    return changesTarget ? (manageFault(node) ?? draftFault(draft)) : null;
  }

  function send() {
    // The node also remembers the folders of removed agents, which a new list would drop.
    const keepsMounts = isOn && mounts === before.options.mounts;
    const request = {
      options: { time, zone, retention, ...(keepsMounts ? {} : { mounts }) },
      ...(password === "" ? {} : { password }),
    };
    const target = changesTarget ? targetOf(draft) : { repository: address ?? "" };

    if (!isOn) return tryCommandOn(node, "backup.setup", { ...request, target });
    return tryCommandOn(node, "backup.edit", changesTarget ? { ...request, target } : request);
  }

  async function submit(): Promise<string | null> {
    const fault = findFault();
    if (fault !== null) return fault;

    const place = new Place();
    const result = await send();
    if (!result.ok) {
      // The error may ask for a field that is folded away.
      showsMore ||= /(?<!SSH )password|host key|region|rclone/iu.test(result.text);
      return result.text;
    }

    if (result.value === null) notify("ok", "Backup settings saved");
    else if (place.isDialogOpen()) onsheet(result.value);
    else notify("ok", "Backup settings saved. Print the new recovery sheet on the Backup page.");
    return null;
  }
</script>

<FormDialog
  title={isOn ? "Edit the backup" : "Set up a backup"}
  action={isOn ? "Save" : "Start backing up"}
  progress={changesTarget ? "Testing the storage…" : "Saving…"}
  onsubmit={submit}
  {onclose}
>
  {#if address !== null}
    <CheckField
      label="Change the storage or its login"
      hint="The backups are in {address}. If you choose another place, they stay there, so keep the old recovery sheet."
      bind:checked={changesTarget}
    />
  {/if}
  {#if changesTarget}<TargetFields bind:draft bind:node={chosenNode} />{/if}

  {#if before.mount_choices.length > 0}
    <fieldset>
      <legend>Folders without snapshots</legend>
      <p>
        These are backed up only if you tick them. Tick all that you can't replace, such as photos.
      </p>
      {#each before.mount_choices as mount (mount)}
        {const isChosen = $derived(mounts.some((other) => isSame(other, mount)))}
        <CheckField
          label={mount.source}
          hint={isChosen
            ? `Copied while ${mount.agent} runs. That's fine for photos and documents, but not for a database.`
            : `Not backed up. Used by ${mount.agent}.`}
          bind:checked={() => isChosen, (checked) => choose(mount, checked)}
        />
      {/each}
    </fieldset>
  {/if}

  <Field
    label="Every day at"
    hint="Time zone: {formatZone(
      zone,
    )}. A missed backup is made up later. Covey keeps {describeRetention(retention).toLowerCase()}."
  >
    {#snippet children({ id, describedby })}
      <input {id} type="time" aria-describedby={describedby} bind:value={time} />
    {/snippet}
  </Field>

  <Folded bind:open={showsMore}>
    <SecretField
      label="Backup password"
      hint={address === null
        ? "Leave it empty, and Covey creates a strong one. If the storage already has a backup, enter its password."
        : "Leave it empty to keep the password. A new password needs at least 12 characters, and a new recovery sheet."}
      bind:value={password}
    />
    <Columns>
      <NumberField label="Daily backups" min={1} bind:value={retention.daily} />
      <NumberField label="Weekly backups" min={0} bind:value={retention.weekly} />
      <NumberField label="Monthly backups" min={0} bind:value={retention.monthly} />
    </Columns>
    {#if changesTarget && draft.kind === "s3"}
      <TextField
        label="Region"
        hint="Leave it empty, and Covey finds it."
        bind:value={draft.credentials.region}
      />
    {:else if changesTarget && draft.kind === "sftp"}
      <TextField
        label="Host key"
        placeholder="SHA256:…"
        hint={address?.startsWith("sftp:") === true
          ? "Leave it empty to keep the key that Covey knows. If you've reinstalled the server, enter its new key. For another server, Covey remembers the key that it has now."
          : "Leave it empty, and Covey remembers the key that the server has now."}
        bind:value={draft.credentials.host_key}
      />
    {:else if changesTarget && draft.kind === "rclone"}
      <SecretField
        label="rclone configuration"
        hint="If you've set up the remote as another user, paste its section of rclone.conf."
        bind:value={draft.credentials.rclone_config}
      />
    {/if}
  </Folded>
</FormDialog>

<style>
  fieldset {
    display: grid;
    gap: var(--space-2);
    min-width: 0;
    margin: 0;
    padding: var(--space-2) var(--space-3) var(--space-3);
    border: var(--border-thin) solid var(--color-status-warn);
    border-radius: var(--radius-control);
    overflow-wrap: anywhere;
  }

  legend {
    padding: 0 var(--space-1);
    font-weight: var(--weight-medium);
  }
</style>
