<!-- @component Form that opens a backup with its recovery sheet: pasted, or typed from paper. -->
<script lang="ts">
  import Field from "$design/Field.svelte";
  import Folded from "$design/Folded.svelte";
  import Segments from "$design/Segments.svelte";
  import TextField from "$design/TextField.svelte";
  import PathField from "$features/files/PathField.svelte";
  import FormDialog from "$features/jobs/FormDialog.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import type { OpenBackup, OpenedBackup } from "$lib/ipc/bindings";
  import { backup } from "$lib/state/backup.svelte";
  import { tryCommandOn } from "$lib/state/commands";
  import { Place } from "$lib/state/place";

  import { CREDENTIALS, kindOf, NO_CREDENTIALS, withCredentials } from "./target";

  type Props = {
    onopen: (opened: OpenedBackup, node: string | undefined) => void;
    onclose: () => void;
  };
  const { onopen, onclose }: Props = $props();

  const WAYS = [
    { value: "paste", label: "Paste the sheet" },
    { value: "paper", label: "Type from paper" },
  ] as const;

  let way = $state<"paste" | "paper">("paste");
  let node = $state<string>();
  let recovery = $state("");
  let movedTo = $state("");
  let showsFolder = $state(false);
  let address = $state("");
  let password = $state("");
  const credentials = $state({ ...NO_CREDENTIALS });

  function buildRequest(): OpenBackup {
    if (way === "paper") return { target: withCredentials(address, credentials), password };

    const repository = movedTo.trim();
    return repository === "" ? { recovery } : { recovery, target: { repository } };
  }

  async function submit(): Promise<string | null> {
    if (way === "paste" && recovery.trim() === "") return "Paste the recovery sheet or its code.";
    if (way === "paper" && (address.trim() === "" || password === ""))
      return "Enter the repository and the password from the sheet.";

    const place = new Place();
    const computer = node;
    const result = await tryCommandOn(computer, "backup.open", buildRequest());
    if (!result.ok) {
      if (result.text.includes("no backup at")) showsFolder = true;
      return result.text;
    }

    backup.hasMoved = way === "paste" && movedTo.trim() !== "";
    if (place.isDialogOpen()) onopen(result.value, computer);
    return null;
  }
</script>

<FormDialog
  title="Restore from a backup"
  action="Open the backup"
  progress="Opening…"
  onsubmit={submit}
  {onclose}
>
  <p>
    You need the recovery sheet that Covey made when you set up the backup. Opening a backup changes
    nothing: you'll see a plan first.
  </p>
  <ComputerChoice
    label="Restore on"
    hint="That computer reads the backup, and gets its agents."
    bind:value={node}
  />
  <div><Segments label="Input" options={WAYS} value={way} onchange={(next) => (way = next)} /></div>

  {#if way === "paste"}
    <Field
      label="Recovery sheet or code"
      hint="The whole text of the sheet, or only the code that starts with covey1-."
    >
      {#snippet children({ id, describedby })}
        <textarea
          {id}
          rows="5"
          autocomplete="off"
          spellcheck="false"
          aria-describedby={describedby}
          bind:value={recovery}></textarea>
      {/snippet}
    </Field>
    <Folded label="The backup is in another folder now" bind:open={showsFolder}>
      <PathField
        label="Folder with the backup"
        kind="folder"
        {node}
        hint="A USB disk often has another path on a new computer. Choose the folder that contains config, data and keys."
        bind:value={movedTo}
      />
    </Folded>
  {:else}
    <!-- These fields show their text, because a typo in a hidden key is hard to find. -->
    <PathField
      label="Repository"
      kind="folder"
      {node}
      hint="As on the sheet. If it's a folder that has another path now, choose it, and print a new sheet after the restore."
      bind:value={address}
    />
    <TextField label="Password" code bind:value={password} />
    {#if kindOf(address) !== "folder"}
      <p class="quiet">Leave a field empty if it isn't on your sheet.</p>
    {/if}
    {#each CREDENTIALS[kindOf(address)] as { key, label } (key)}
      {#if key === "ssh_key" || key === "rclone_config"}
        <Field {label}>
          {#snippet children({ id })}
            <textarea
              {id}
              rows="2"
              autocomplete="off"
              spellcheck="false"
              bind:value={credentials[key]}></textarea>
          {/snippet}
        </Field>
      {:else}
        <TextField {label} code bind:value={credentials[key]} />
      {/if}
    {/each}
  {/if}
</FormDialog>
