<!-- @component Form for a remote MCP server. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import { APPROVAL_HINT, KEY_HEADER_HINT } from "$lib/format/assistant";
  import { operatorReason } from "$lib/state/actions";
  import { models } from "$lib/state/models.svelte";
  import { Place } from "$lib/state/place";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  let address = $state("");
  let name = $state("");
  let key = $state("");
  let header = $state("");
  let approve = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const url = $derived(address.includes("://") ? address.trim() : `https://${address.trim()}`);
  const hasKey = $derived(key.trim() !== "");
  const reason = $derived.by(() => {
    // Every member can read the address, so it must not carry a key.
    if (/[@?#]/u.test(url)) return "Enter the address without a key.";
    if (!isUrl(url)) return "Enter the address of the server.";
    if (name.trim() === "") return "Enter a name.";
    return busy ? "In progress." : operatorReason();
  });

  function isUrl(text: string): boolean {
    try {
      return new URL(text).protocol.startsWith("http");
    } catch {
      return false;
    }
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null) return;

    const place = new Place();
    busy = true;
    fault = await models.addRemoteTools(name.trim(), url, key.trim(), {
      approve: approve.split(/[\s,]+/u).filter((tool) => tool !== ""),
      header: hasKey ? header.trim() || null : null,
    });
    busy = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Add a remote MCP server" {onclose}>
  <form id="remote-tools" onsubmit={add}>
    <TextField
      label="Address"
      placeholder="https://mcp.example.com/mcp"
      hint={url.startsWith("http:")
        ? "Without https, keys and calls cross the network unencrypted."
        : "The address that the provider gives to assistants."}
      bind:value={address}
    />
    <TextField label="Name" bind:value={name} />
    <SecretField
      label="Key (optional)"
      hint="Stored as a secret. Without a key, Home asks you to sign in if the server needs that."
      bind:value={key}
    />
    {#if hasKey}
      <TextField label="Header of the key" hint={KEY_HEADER_HINT} code bind:value={header} />
    {/if}
    <TextField
      label="Tools that need approval"
      hint={APPROVAL_HINT}
      placeholder="e.g. send_email, delete_*"
      code
      bind:value={approve}
    />
    <p class="quiet">All your computers can use these tools with your account.</p>
    {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="remote-tools" look="primary" {reason}>Add server</Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
