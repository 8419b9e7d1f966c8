<!-- @component Form for a hosted API of language models. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { parseAddress } from "$lib/format/model";
  import { adminReason } from "$lib/state/actions";
  import { models } from "$lib/state/models.svelte";
  import { freeAgentName } from "$lib/state/names";
  import { Place } from "$lib/state/place";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  const PROVIDERS = {
    openai: { label: "OpenAI", url: "https://api.openai.com/v1" },
    openrouter: { label: "OpenRouter", url: "https://openrouter.ai/api/v1" },
    gemini: {
      label: "Google Gemini",
      url: "https://generativelanguage.googleapis.com/v1beta/openai",
    },
    mistral: { label: "Mistral", url: "https://api.mistral.ai/v1" },
    groq: { label: "Groq", url: "https://api.groq.com/openai/v1" },
    deepseek: { label: "DeepSeek", url: "https://api.deepseek.com/v1" },
    hosted: { label: "Another provider", url: "" },
  };

  let provider = $state<keyof typeof PROVIDERS>("openai");
  let address = $state(PROVIDERS.openai.url);
  let name = $state(freeAgentName("openai"));
  let key = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const url = $derived(parseAddress(address, "https")?.url);
  const reason = $derived.by(() => {
    if (url === undefined) return "Enter the address of the API.";
    if (key.trim() === "") return "Enter the API key.";
    if (name.trim() === "") return "Enter a name.";
    return busy ? "In progress." : adminReason();
  });

  function choose(chosen: keyof typeof PROVIDERS) {
    [provider, address, name] = [chosen, PROVIDERS[chosen].url, freeAgentName(chosen)];
  }

  /** Sets the address. An API on a different host no longer has the name of the chosen provider. */
  function setAddress(text: string) {
    address = text;
    if (provider === "hosted" || text.split("/")[2] === PROVIDERS[provider].url.split("/")[2])
      return;
    if (name === freeAgentName(provider)) name = freeAgentName("hosted");
    provider = "hosted";
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null || url === undefined) return;

    const place = new Place();
    busy = true;
    fault = await models.addHosted(name.trim(), url, key.trim());
    busy = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Add a hosted API" {onclose}>
  <form id="hosted-api" onsubmit={add}>
    <SelectField label="Provider" options={PROVIDERS} bind:value={() => provider, choose} />
    <Field label="API key" hint="Stored as a secret, and never shown again.">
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
    <TextField
      label="Address"
      placeholder="https://api.example.com/v1"
      hint={url?.startsWith("http:")
        ? "Without https, the key crosses the network unencrypted."
        : "Any API that is compatible with OpenAI."}
      bind:value={() => address, setAddress}
    />
    <TextField label="Name" bind:value={name} />
    <p class="quiet">
      The provider's models appear automatically. Everyone who uses one of your computers can spend
      the credit of this key.
    </p>
    {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="hosted-api" look="primary" {reason}>Add API</Button>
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
