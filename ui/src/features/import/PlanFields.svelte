<!-- @component Entries that an import needs: variables, secrets, profiles, and free names. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CheckField from "$design/CheckField.svelte";
  import Columns from "$design/Columns.svelte";
  import SecretField from "$design/SecretField.svelte";
  import TextField from "$design/TextField.svelte";
  import { joinList } from "$lib/format/text";

  import type { ImportDraft } from "./draft.svelte";

  type Props = {
    draft: ImportDraft;
    /** Names in the plan that belong to agents of no file, or of another one. */
    conflicts: readonly string[];
  };
  let { draft = $bindable(), conflicts }: Props = $props();

  const variables = $derived(Object.keys(draft.variables));
  const taken = $derived(joinList(conflicts).join(""));
</script>

{#if conflicts.length > 0 || draft.prefix !== ""}
  <section aria-label="Names">
    <h3>
      {conflicts.length > 0
        ? `${taken} ${conflicts.length === 1 ? "exists" : "exist"} already`
        : "Names"}
    </h3>
    <Columns>
      <TextField
        label="Prefix for the new names"
        hint="Any short word. With new, {conflicts[0] ?? 'web'} becomes new-{conflicts[0] ??
          'web'}."
        fault={draft.prefixFault}
        bind:value={draft.prefix}
      />
      {#if conflicts.length > 0}
        <CheckField
          label="Replace {taken}"
          hint="What runs under these names now is replaced. Its data stays."
          bind:checked={draft.replace}
        />
      {/if}
    </Columns>
    {#if draft.suggestedPrefix !== undefined && draft.prefix === ""}
      <div>
        <Button small onclick={() => (draft.prefix = draft.suggestedPrefix ?? "")}
          >Use the prefix {draft.suggestedPrefix}</Button
        >
      </div>
    {/if}
  </section>
{/if}
{#if variables.length + draft.missingSecrets.length > 0}
  <section aria-label="Values">
    <h3>The file needs these values</h3>
    <Columns>
      {#each variables as name (name)}
        <TextField
          label={name}
          hint="The list below says if it is kept secret."
          code
          bind:value={() => draft.variables[name] ?? "", (value) => (draft.variables[name] = value)}
        />
      {/each}
      {#each draft.missingSecrets as { name, file } (name)}
        <SecretField
          label={name}
          hint="A secret, stored encrypted.{file === null ? '' : ` Compose reads it from ${file}.`}"
          bind:value={
            () => draft.secretValues[name] ?? "", (value) => (draft.secretValues[name] = value)
          }
        />
      {/each}
    </Columns>
  </section>
{/if}
{#each Object.keys(draft.profiles) as name (name)}
  <CheckField
    label="Include the profile {name}"
    hint="The file marks these services as optional."
    bind:checked={() => draft.profiles[name] ?? false, (on) => (draft.profiles[name] = on)}
  />
{/each}

<style>
  section {
    display: grid;
    gap: var(--space-2);
  }
</style>
