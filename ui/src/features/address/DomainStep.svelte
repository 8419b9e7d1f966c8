<!-- @component Third step: the domain, and the state of its certificate. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Note from "$design/Note.svelte";
  import { asSentence } from "$lib/format/map";
  import { commandLineOf } from "$lib/format/shell";
  import type { AddressView, DomainView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import Card from "./Card.svelte";
  import DomainDialog from "./DomainDialog.svelte";
  import { describeCertificate } from "./status";

  type Props = {
    domain: DomainView | null;
    address: AddressView | undefined;
    reason: string | null;
  };
  const { domain, address, reason }: Props = $props();

  let isEditing = $state(false);

  /** Problems that the view of the domain does not contain. */
  const problems = $derived(
    cluster.problems.filter(
      ({ kind, subject, remedies }) =>
        (kind === "secret_exposed" && remedies.some(({ line }) => line === "covey address")) ||
        (kind === "https_failing" && "node" in subject),
    ),
  );

  const edit = () => (isEditing = true);
  const renew = () => virtualAddresses.renewCertificate();
</script>

<Card title="3. Domain">
  {#snippet buttons()}
    {#if domain !== null}
      {#if domain.state === "failed"}
        <Button small {reason} onclick={renew}>Try again</Button>
      {:else}
        <Confirm
          action="Renew now"
          sentence="You rarely need this, because Covey renews the certificate by itself. Let's Encrypt issues at most five a week for the same name."
          {reason}
          line={commandLineOf("domain.renew")}
          onconfirm={renew}
        >
          Renew…
        </Confirm>
      {/if}
      <Button small {reason} onclick={edit}>Change…</Button>
      <Confirm
        action="Remove the domain"
        sentence="The names under your domain stop working, also for paired phones. Covey deletes the certificate and its copy of your token. Your DNS record stays."
        {reason}
        line={commandLineOf("domain.remove")}
        onconfirm={() => virtualAddresses.removeDomain()}
      >
        Remove…
      </Confirm>
    {/if}
  {/snippet}
  {#if domain === null}
    <p class={{ quiet: address === undefined }}>
      If you own a domain, each service gets a name such as photos.home.example.org, with an HTTPS
      certificate that every browser trusts. You don't have to open a port to the internet.
    </p>
    {#if address !== undefined}
      <div>
        <Button look={address.state === "held" ? "primary" : "plain"} {reason} onclick={edit}>
          Add your domain…
        </Button>
      </div>
    {/if}
  {:else}
    <p class="clip"><strong>{domain.name}</strong></p>
    {#each describeCertificate(domain, now()) as { tone, text }, index (index)}
      <Note {tone}>{text}</Note>
    {/each}
    {#each problems as { text, detail }, index (index)}
      <Note tone="warn">{asSentence(text)} {asSentence(detail)}</Note>
    {/each}
  {/if}
</Card>
{#if isEditing}<DomainDialog present={domain} onclose={() => (isEditing = false)} />{/if}
