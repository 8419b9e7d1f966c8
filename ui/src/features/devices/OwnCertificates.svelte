<!-- @component Certificates that a person has for own host names, with upload and removal. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import { formatDateTime } from "$lib/format/time";
  import type { OwnCertificateView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { notifyError } from "$lib/state/commands";
  import { https } from "$lib/state/https.svelte";
  import { notify } from "$lib/state/notices.svelte";

  type Props = { certificates: readonly OwnCertificateView[] };
  const { certificates }: Props = $props();

  let chooser = $state<HTMLInputElement>();

  async function add(input: HTMLInputElement) {
    const texts = await Promise.all([...(input.files ?? [])].map((file) => file.text()));
    // The same files can be chosen again.
    input.value = "";
    if (texts.length === 0) return;
    const result = await https.addCertificate(texts.join("\n"));
    if (result.ok) notify("ok", `Certificate for ${result.value.hosts.join(", ")} added`);
    else notifyError(result);
  }
</script>

<p class="quiet">
  If you have a certificate for your own domain, you don't need to install anything on your devices.
  Choose its full chain and its key together, as PEM files. Covey does not renew it.
</p>
{#if certificates.length > 0}
  <ul aria-label="Your own certificates">
    {#each certificates as { secret, hosts, expires } (secret)}
      <li>
        <strong>{hosts.join(", ")}</strong>
        <span class="quiet">{expires > now() ? "Until" : "Expired"} {formatDateTime(expires)}</span>
        <Confirm
          action="Remove the certificate for {hosts.join(', ')}"
          sentence="Covey stops using this certificate, so browsers may show a warning for these names."
          reason={adminReason()}
          onconfirm={() => https.removeCertificate(secret)}
        >
          Remove…
        </Confirm>
      </li>
    {/each}
  </ul>
{/if}
<Button reason={adminReason()} onclick={() => chooser?.click()}>Add a certificate…</Button>
<input
  type="file"
  multiple
  hidden
  aria-label="Certificate and key"
  bind:this={chooser}
  onchange={(event) => add(event.currentTarget)}
/>

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    margin-bottom: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  strong {
    flex: 1;
    font-weight: var(--weight-medium);
    overflow-wrap: anywhere;
  }

  p {
    margin-bottom: var(--space-3);
  }
</style>
