<!-- @component Dialog that creates or replaces the certificate of the cluster. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import type { AuthorityView } from "$lib/ipc/bindings";
  import { https } from "$lib/state/https.svelte";
  import { Place } from "$lib/state/place";

  type Props = { present: AuthorityView | null; onclose: () => void };
  const { present, onclose }: Props = $props();

  /** Domains that every certificate covers. */
  const PRIVATE_DOMAINS = ["local", "home.arpa", "internal"];
  /** Fixed at the opening, so that a certificate which appears meanwhile is not replaced unasked. */
  const replaced = untrack(() => present);

  let text = $state(
    replaced?.domains.filter((domain) => !PRIVATE_DOMAINS.includes(domain)).join(", ") ?? "",
  );
  let error = $state<string>();
  let busy = $state(false);

  async function create(event: SubmitEvent) {
    event.preventDefault();
    if (busy) return;
    busy = true;
    const domains = text.toLowerCase().split(/[\s,]+/u);

    const place = new Place();
    const result = await https.createAuthority(domains.filter(Boolean), replaced !== null);
    busy = false;
    error = result.ok ? undefined : result.text;
    place.finishDialog(error, onclose);
  }
</script>

<Modal title={replaced ? "Replace the certificate" : "Turn on HTTPS"} {onclose}>
  <form id="create-authority" novalidate onsubmit={create}>
    {#if replaced}
      <p>
        You'll have to remove the current certificate from every device, and install the new one.
      </p>
    {/if}
    <p>
      The certificate is valid only for names that end in .local, .home.arpa or .internal, and for
      the domains that you add here. It can't be used for other websites.
    </p>
    <TextField
      label="Further domains"
      hint="Optional. To add a domain later, you need a new certificate."
      placeholder="fritz.box, home.example.org"
      code
      bind:value={text}
    />
    {#if error}<p role="alert">{error}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button look={replaced ? "danger" : "primary"} type="submit" form="create-authority">
      {replaced ? "Replace" : "Turn on"}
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
