<!-- @component Dialog that stores the login for a registry with private images. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Modal from "$design/Modal.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { adminReason } from "$lib/state/actions";
  import { logIn } from "$lib/state/images";
  import { Place } from "$lib/state/place";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  let registry = $state("");
  let user = $state("");
  let password = $state("");
  let tried = $state(false);
  let busy = $state(false);
  let error = $state<string>();

  const required = (value: string) => (tried && value === "" ? "Fill this in." : undefined);

  async function save(event: SubmitEvent) {
    event.preventDefault();
    tried = true;
    if (busy || [registry, user, password].includes("")) return;

    const place = new Place();
    busy = true;
    error = await logIn({ registry, user: user.trim(), password });
    busy = false;
    place.finishDialog(error, onclose);
  }
</script>

<Modal title="Add a registry login" {onclose}>
  <form id="registry-login" novalidate onsubmit={save}>
    <TextField
      label="Registry"
      hint="The start of the image's name, or docker.io for Docker Hub."
      fault={required(registry)}
      placeholder="ghcr.io"
      code
      bind:value={registry}
    />
    <TextField label="User" fault={required(user)} bind:value={user} />
    <SecretField
      label="Password or access token"
      hint="Stored and sent encrypted. A read-only token is enough."
      fault={required(password)}
      bind:value={password}
    />
    {#if error}<p role="alert">{error}</p>{/if}
    <p class="quiet">If you have run <code>docker login</code>, this command copies that login:</p>
    <CommandLine line={commandLineOf("registry.login", registry || "REGISTRY")} />
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button look="primary" type="submit" form="registry-login" reason={adminReason()}>
      {busy ? "Checking…" : "Save"}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  [role="alert"] {
    color: var(--color-text-bad);
  }
</style>
