<!-- @component Further names for models, and a dialog that adds one. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import Section from "$design/Section.svelte";
  import TextField from "$design/TextField.svelte";
  import type { ModelAlias } from "$lib/ipc/bindings";
  import { notifyError } from "$lib/state/commands";
  import { Place } from "$lib/state/place";
  import { removeAlias, setAlias } from "$lib/state/routing";

  type Props = {
    aliases: readonly ModelAlias[];
    /** Models that a name can stand for. */
    models: readonly { name: string; hosted: boolean }[];
    /** Reason why names cannot be changed. */
    reason: string | null;
  };
  const { aliases, models, reason }: Props = $props();

  let isAdding = $state(false);
  let name = $state("");
  let chosen = $state<string[]>([]);
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const addReason = $derived.by(() => {
    if (name.trim() === "") return "Enter a name.";
    if (/[=,;]/u.test(name)) return "A name can't contain a comma, semicolon or equals sign.";
    if (aliases.some((alias) => alias.name === name.trim())) return "This name exists already.";
    if (chosen.length === 0) return "Choose a model.";
    return busy ? "In progress." : reason;
  });

  function open() {
    [isAdding, name, chosen, fault] = [true, "", [], null];
  }

  function choose(model: string, isChosen: boolean) {
    chosen = models
      .map(({ name }) => name)
      .filter((other) => (other === model ? isChosen : chosen.includes(other)));
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (addReason !== null) return;

    const place = new Place();
    busy = true;
    const result = await setAlias(name.trim(), chosen);
    busy = false;
    fault = result.ok ? null : result.text;
    place.finishDialog(fault, () => (isAdding = false));
  }

  async function remove(alias: string) {
    const result = await removeAlias(alias);
    if (!result.ok) notifyError(result);
  }
</script>

<Section title="Other names" card>
  {#snippet tools()}
    <Button small {reason} aria-haspopup="dialog" onclick={open}>Add a name…</Button>
  {/snippet}
  {#if aliases.length === 0}
    <p class="quiet">
      Give your models another name (an alias). For example, a program that asks for gpt-4o can get
      one of your models. Several models can share a name.
    </p>
  {:else}
    <ul>
      {#each aliases as alias (alias.name)}
        <li>
          <p><strong>{alias.name}</strong> stands for {alias.models.join(", ")}</p>
          <Button small {reason} onclick={() => remove(alias.name)}>Remove</Button>
        </li>
      {/each}
    </ul>
  {/if}
</Section>

{#if isAdding}
  <Modal title="Add a name for models" onclose={() => (isAdding = false)}>
    <form id="model-alias" onsubmit={add}>
      <TextField label="Name that programs use" placeholder="gpt-4o" bind:value={name} />
      <fieldset>
        <legend>Models that answer</legend>
        {#each models as model (model.name)}
          <label>
            <input
              type="checkbox"
              value={model.name}
              bind:checked={
                () => chosen.includes(model.name), (isChecked) => choose(model.name, isChecked)
              }
            />
            {model.hosted ? `${model.name} (hosted, may cost money)` : model.name}
          </label>
        {/each}
      </fieldset>
      <p class="quiet">A hosted model gets a request only if none of your own models answers.</p>
      {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
    </form>
    {#snippet footer()}
      <Button onclick={() => (isAdding = false)}>Cancel</Button>
      <Button type="submit" form="model-alias" look="primary" reason={addReason}>Add name</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  ul,
  form,
  fieldset {
    display: grid;
    gap: var(--space-3);
  }

  fieldset {
    margin: 0;
    padding: 0;
    border: 0;
  }

  legend {
    margin-bottom: var(--space-2);
    font-weight: var(--weight-medium);
  }

  li,
  label {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }

  li p {
    flex: 1;
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
