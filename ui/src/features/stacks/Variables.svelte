<!-- @component Variables in the environment files of a stack. A hidden value stays if left blank. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";

  import type { VariableRow } from "./textEdit.svelte";

  type Props = { rows: VariableRow[] };
  let { rows = $bindable() }: Props = $props();

  /** The empty name stands for the `.env` of a stack that has none yet. */
  const files = $derived(rows.length > 0 ? [...new Set(rows.map(({ file }) => file))] : [""]);

  function remove(row: VariableRow) {
    if (row.state === "new") rows = rows.filter((other) => other !== row);
    else row.state = "removed";
  }
</script>

<div class="files">
  {#each files as file (file)}
    {const title = $derived(`Variables in ${file || ".env"}`)}
    <section aria-label={title}>
      <h3>{title}</h3>
      {#each rows as row (row)}
        {#if row.file === file && row.state !== "removed"}
          <div class="row">
            {#if row.state === "new"}
              <div class="pair">
                <TextField label="Name" code bind:value={row.name} />
                <TextField label="Value" code bind:value={row.entry} />
              </div>
            {:else if row.value === null}
              <SecretField
                label={row.name}
                placeholder="Stored. Leave blank to keep it."
                bind:value={row.entry}
              />
            {:else}
              <TextField label={row.name} code bind:value={row.entry} />
            {/if}
            <Button look="icon" aria-label="Remove {row.name}" onclick={() => remove(row)}>
              <X />
            </Button>
          </div>
        {/if}
      {/each}
      <div>
        <Button
          small
          onclick={() => rows.push({ file, name: "", value: null, entry: "", state: "new" })}
        >
          Add a variable
        </Button>
      </div>
    </section>
  {/each}
</div>

<style>
  .files {
    display: grid;
    gap: var(--space-4);
    overflow-wrap: anywhere;
  }

  section,
  .row,
  .pair {
    display: grid;
    gap: var(--space-2);
  }

  .row {
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: end;
  }

  .pair {
    grid-template-columns: 1fr 1fr;
  }
</style>
