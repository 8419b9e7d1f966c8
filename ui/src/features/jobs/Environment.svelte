<!-- @component Variables and secrets of a job. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import TextField from "$design/TextField.svelte";
  import SetSecret from "$features/secrets/SetSecret.svelte";
  import { tryCommand } from "$lib/state/commands";

  import type { JobOptions } from "./options";

  type Props = { options: JobOptions };
  let { options = $bindable() }: Props = $props();

  let stored = $state.raw<string[]>([]);
  let setsSecret = $state(false);
  const names = $derived([...new Set([...stored, ...options.secrets])]);

  function choose(name: string, isChosen: boolean) {
    options.secrets = names.filter((other) =>
      other === name ? isChosen : options.secrets.includes(other),
    );
  }

  async function readSecrets() {
    const result = await tryCommand("secret.list", {});
    if (result.ok) stored = result.value.map(({ name }) => name);
  }
</script>

<details ontoggle={readSecrets}>
  <summary>Variables and secrets</summary>
  <div class="fields">
    {#each options.variables as variable, index (variable)}
      <div class="variable">
        <TextField label="Variable {index + 1}" code bind:value={variable.name} />
        <TextField label="Value {index + 1}" code bind:value={variable.value} />
        <Button
          look="icon"
          aria-label="Remove variable {index + 1}"
          onclick={() => options.variables.splice(index, 1)}
        >
          <X />
        </Button>
      </div>
    {/each}
    {#if names.length > 0}
      <div class="row" role="group" aria-label="Secrets that the command gets as variables">
        {#each names as name (name)}
          <label>
            <input
              type="checkbox"
              value={name}
              bind:checked={
                () => options.secrets.includes(name), (isChecked) => choose(name, isChecked)
              }
            />
            {name}
          </label>
        {/each}
      </div>
    {/if}
    <div class="row">
      <Button small onclick={() => options.variables.push({ name: "", value: "" })}>
        Add a variable
      </Button>
      <Button small onclick={() => (setsSecret = true)}>New secret…</Button>
    </div>
  </div>
</details>

{#if setsSecret}
  <SetSecret
    onclose={() => {
      setsSecret = false;
      void readSecrets();
    }}
  />
{/if}

<style>
  summary {
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  .fields {
    display: grid;
    gap: var(--space-2);
    padding-top: var(--space-2);
  }

  .variable {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) auto;
    align-items: end;
    gap: var(--space-2);
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2) var(--space-3);
  }
</style>
