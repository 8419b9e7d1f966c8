<!-- @component Certificate of the cluster: its installation on a device, and its replacement. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Copy from "$design/Copy.svelte";
  import Modal from "$design/Modal.svelte";
  import QrImage from "$design/QrImage.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import type { AuthorityView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { https } from "$lib/state/https.svelte";
  import { saveFile } from "$lib/state/save";

  import CreateAuthority from "./CreateAuthority.svelte";

  type Props = { authority: AuthorityView | null; hasDomain: boolean };
  const { authority, hasDomain }: Props = $props();

  let dialog = $state<"create" | "install">();

  const close = () => (dialog = undefined);
</script>

<div class="stack">
  {#if authority === null}
    <p class="quiet">
      Open your services and this panel over HTTPS. Covey creates a certificate, which you install
      once on each device.
    </p>
    <div class="buttons">
      <Button
        look={hasDomain ? "plain" : "primary"}
        reason={adminReason()}
        onclick={() => (dialog = "create")}
      >
        Turn on HTTPS…
      </Button>
    </div>
  {:else}
    <p>
      <strong>{authority.name}</strong> is valid for addresses that end in {authority.domains.join(
        ", ",
      )}.
    </p>
    <div class="buttons">
      <Button look="primary" onclick={() => (dialog = "install")}>Install on a device…</Button>
      <Button reason={adminReason()} onclick={() => (dialog = "create")}>Replace…</Button>
      <Confirm
        action="Remove the certificate of the cluster"
        sentence="Devices that were paired with this certificate can no longer open the panel, and your services can no longer use it for HTTPS. This cannot be undone."
        reason={adminReason()}
        line={commandLineOf("https.remove")}
        onconfirm={() => https.removeAuthority()}
      >
        Remove…
      </Confirm>
    </div>
  {/if}
</div>

{#if dialog === "create"}
  <CreateAuthority present={authority} onclose={close} />
{:else if dialog === "install" && authority !== null}
  {const { pem, link } = $derived(authority)}
  <Modal title="Install the certificate" onclose={close}>
    <div class="stack">
      <QrImage link={authority.link} what="the page with the certificate" />
      <p>
        Scan the code, and follow the steps on the device. Its settings must then show this SHA-256
        fingerprint for {authority.name}:
      </p>
      <code>{authority.fingerprint}</code>
    </div>
    {#snippet footer()}
      <Copy text={link} what="the link" label="Copy link" />
      <Button onclick={() => saveFile("covey.crt", pem, "application/x-pem-file")}>
        Save as a file
      </Button>
    {/snippet}
  </Modal>
{/if}

<style>
  .stack {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .buttons {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  code {
    white-space: normal;
  }
</style>
