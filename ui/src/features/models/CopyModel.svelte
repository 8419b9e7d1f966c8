<!-- @component Dialog that copies a model, or a GGUF file of this computer, to a computer. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import PathField from "$features/files/PathField.svelte";
  import { holdersOf } from "$lib/format/copy";
  import type { ModelRow } from "$lib/ipc/bindings";
  import { operatorReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { copies } from "$lib/state/copies.svelte";
  import { Place } from "$lib/state/place";

  type Props = {
    /** Models of the servers in the cluster, without those of hosted APIs. */
    models: readonly ModelRow[];
    onclose: () => void;
  };
  const { models, onclose }: Props = $props();

  /** Choice of a file, which equals the name of no model. */
  const FILE = " file";
  const FILE_HINT = "The file goes to Covey's data folder on the other computer.";
  const MODEL_HINT =
    "An Ollama model is added to the shared Ollama there. A llama.cpp model is copied as a file.";

  const chosen = $state({ model: "", from: "", to: "" });
  let path = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const among = (choice: string, values: readonly string[]) =>
    values.includes(choice) ? choice : (values[0] ?? "");
  const computers = (ids: readonly string[]) =>
    Object.fromEntries(ids.map((id) => [id, { label: cluster.nodeName(id) }]));

  const holders = $derived(holdersOf(models));
  const model = $derived(among(chosen.model, [...holders.keys(), FILE]));
  const modelOptions = $derived({
    ...Object.fromEntries([...holders.keys()].map((name) => [name, { label: name }])),
    [FILE]: { label: "A GGUF file of this computer" },
  });
  const sources = $derived(holders.get(model) ?? []);
  const from = $derived(among(chosen.from, sources));
  const receivers = $derived(
    cluster.nodes
      .filter(({ state, role }) => state === "alive" && role !== "observer")
      .filter((node) => (model === FILE ? !node.this : !sources.includes(node.id)))
      .map(({ id }) => id),
  );
  const to = $derived(among(chosen.to, receivers));
  const reason = $derived.by(() => {
    if (to === "") return "No computer to copy to.";
    if (model === FILE && path.trim() === "") return "Choose a file.";
    return busy ? "In progress." : operatorReason();
  });

  async function copy(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null) return;

    const place = new Place();
    busy = true;
    fault = await (model === FILE
      ? copies.copyFile(path.trim(), to)
      : copies.copy(model, from, to));
    busy = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Copy a model" {onclose}>
  <form id="copy-model" onsubmit={copy}>
    <SelectField
      label="Model"
      options={modelOptions}
      hint={model === FILE ? FILE_HINT : MODEL_HINT}
      bind:value={() => model, (value) => (chosen.model = value)}
    />
    {#if model === FILE}
      <PathField label="File" kind="file" bind:value={path} />
    {:else}
      <SelectField
        label="From"
        options={computers(sources)}
        bind:value={() => from, (value) => (chosen.from = value)}
      />
    {/if}
    {#if receivers.length > 0}
      <SelectField
        label="To"
        options={computers(receivers)}
        bind:value={() => to, (value) => (chosen.to = value)}
      />
    {:else}
      <p class="quiet">No computer that is online needs a copy of this model.</p>
    {/if}
    {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="copy-model" look="primary" {reason}>Copy model</Button>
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
