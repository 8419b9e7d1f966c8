<!-- @component Dialog that shares a model server: one that was found, or one at an address. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import { parseAddress } from "$lib/format/model";
  import { adminReason } from "$lib/state/actions";
  import { models } from "$lib/state/models.svelte";
  import { freeAgentName } from "$lib/state/names";
  import { Place } from "$lib/state/place";

  import ModelOffers from "./ModelOffers.svelte";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  let text = $state("");
  let name = $state(freeAgentName("models"));
  let key = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const offers = $derived(models.catalog?.offers);
  const address = $derived(parseAddress(text, "http"));
  const reason = $derived.by(() => {
    if (address === undefined) return "Enter the address of the server.";
    if (name.trim() === "") return "Enter a name.";
    return busy ? "In progress." : adminReason();
  });

  async function share(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null || address === undefined) return;

    const place = new Place();
    busy = true;
    fault =
      key.trim() === ""
        ? await models.shareAt(name.trim(), address)
        : await models.addHosted(name.trim(), address.url, key.trim());
    busy = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Share a model server" {onclose}>
  <form id="share-server" onsubmit={share}>
    <h3>On this computer</h3>
    {#if offers === undefined}
      <p class="quiet" role="status">{models.fault ?? "Searching…"}</p>
    {:else if offers.length === 0}
      <p class="quiet">
        No new server was found. Ollama, LM Studio, llama.cpp and vLLM appear here once they run.
      </p>
    {:else}
      <ModelOffers
        {offers}
        reason={adminReason()}
        onshare={async (offer, offerKey) => {
          const place = new Place();
          if (await models.share(offer, offerKey)) place.finishDialog(null, onclose);
        }}
      />
    {/if}
    <h3>Or by address</h3>
    <TextField
      label="Address"
      placeholder="localhost:5001"
      hint="Any OpenAI-compatible server on this computer or your network."
      bind:value={text}
    />
    <Field label="Key of the server" hint="Only if the server needs one. Stored as a secret.">
      {#snippet children({ id, describedby })}
        <input
          {id}
          type="password"
          aria-describedby={describedby}
          autocomplete="off"
          bind:value={key}
        />
      {/snippet}
    </Field>
    <TextField label="Name" bind:value={name} />
    {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="share-server" look="primary" {reason}>Share server</Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
