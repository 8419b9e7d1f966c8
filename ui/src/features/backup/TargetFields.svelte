<!-- @component Fields for the storage of a backup, and for its login. -->
<script lang="ts">
  import Columns from "$design/Columns.svelte";
  import Copy from "$design/Copy.svelte";
  import SecretField from "$design/SecretField.svelte";
  import Segments from "$design/Segments.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import PathField from "$features/files/PathField.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { notifyError, tryCommand } from "$lib/state/commands";

  import { isOnComputer, type TargetDraft } from "./target";

  type Props = {
    draft: TargetDraft;
    /** Computer with the folder or with rclone; undefined stands for this one. */
    node: string | undefined;
  };
  let { draft = $bindable(), node = $bindable() }: Props = $props();

  const KINDS = [
    { value: "folder", label: "Folder" },
    { value: "sftp", label: "SFTP" },
    { value: "s3", label: "S3" },
    { value: "rclone", label: "rclone" },
  ] as const;
  const EXAMPLES = {
    folder: "A USB disk or a mounted network share. A disk at home doesn't survive a fire.",
    sftp: "A server that you reach with SSH, such as a friend's NAS or a Hetzner Storage Box.",
    s3: "Cloud storage such as Backblaze B2, Cloudflare R2, Wasabi or Amazon S3.",
    rclone: "Google Drive, OneDrive, Dropbox, or anything else that you've set up in rclone.",
  };
  const LOGINS = {
    password: { label: "Password" },
    new_key: { label: "A new SSH key" },
    own_key: { label: "My own SSH key" },
  };

  const computer = $derived(cluster.nodeName(node ?? cluster.status?.node ?? ""));

  $effect(() => {
    if (draft.login !== "new_key" || draft.newKey !== undefined) return;

    void tryCommand("backup.ssh_key", {}).then((result) => {
      if (result.ok) draft.newKey ??= result.value;
      else notifyError(result);
    });
  });
</script>

<div class="group">
  <Segments
    label="Storage"
    options={KINDS}
    value={draft.kind}
    onchange={(kind) => (draft.kind = kind)}
  />
  <p class="quiet">{EXAMPLES[draft.kind]}</p>
</div>

{#if isOnComputer(draft.kind)}<ComputerChoice bind:value={node} />{/if}
{#if draft.kind === "folder"}
  <PathField
    label="Folder"
    kind="folder"
    {node}
    hint="An empty folder on {computer}, on another disk than your data."
    bind:value={draft.folder}
  />
{:else if draft.kind === "sftp"}
  <Columns>
    <TextField label="Server" placeholder="nas.example.org" bind:value={draft.host} />
    <TextField label="Port" inputmode="numeric" bind:value={draft.port} />
    <TextField label="User" bind:value={draft.user} />
    <TextField label="Folder on the server" bind:value={draft.path} />
  </Columns>
  <SelectField label="Log in with" options={LOGINS} bind:value={draft.login} />
  {#if draft.login === "password"}
    <SecretField label="SSH password" bind:value={draft.credentials.ssh_password} />
  {:else if draft.login === "own_key"}
    <SecretField
      label="SSH key"
      hint="Paste a private key that has no passphrase. It will be on the recovery sheet."
      bind:value={draft.credentials.ssh_key}
    />
  {:else if draft.newKey}
    <div class="group">
      <p>Before you continue, add this line to <code>.ssh/authorized_keys</code> on the server:</p>
      <code>{draft.newKey.public_key}</code>
      <Copy text={draft.newKey.public_key} what="the public key" label="Copy" />
    </div>
  {/if}
{:else if draft.kind === "s3"}
  <TextField
    label="Endpoint"
    placeholder="s3.eu-central-003.backblazeb2.com"
    hint="If your own server has no HTTPS, start with http://."
    bind:value={draft.endpoint}
  />
  <TextField
    label="Bucket"
    hint="Create it at your provider first. To use a folder in it, write bucket/folder."
    bind:value={draft.bucket}
  />
  <Columns>
    <TextField label="Access key ID" bind:value={draft.credentials.access_key_id} />
    <SecretField label="Secret access key" bind:value={draft.credentials.secret_access_key} />
  </Columns>
{:else}
  <TextField
    label="Remote and folder"
    placeholder="drive:covey-backup"
    hint="Covey copies the login of this remote from rclone on {computer}."
    bind:value={draft.remote}
  />
{/if}

<style>
  .group {
    display: grid;
    justify-items: start;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }
</style>
