<!-- @component Entries that an import needs: variables, secrets, profiles, and free names. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CheckField from "$design/CheckField.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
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
    {#each draft.comparison?.steps ?? [] as { question }, index (index)}
      {#if question}<p>{question.charAt(0).toUpperCase()}{question.slice(1)}.</p>{/if}
    {/each}
    <Columns>
      {#if draft.isNamed}<p>To keep it, go back and choose another name.</p>{:else}
        <TextField
          label="Prefix for the new names"
          hint="Any short word. With “new”, {conflicts[0] ?? 'web'} becomes new-{conflicts[0] ??
            'web'}."
          fault={draft.prefixFault}
          bind:value={draft.prefix}
        />
      {/if}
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
        <Button small onclick={() => (draft.prefix = draft.suggestedPrefix ?? "")}>
          Use the prefix {draft.suggestedPrefix}
        </Button>
      </div>
    {/if}
  </section>
{/if}
{#each Object.keys(draft.files) as path (path)}
  <Field label="Contents of {path}" hint="Covey cannot read this file. Paste its text here.">
    {#snippet children({ id, describedby })}
      <textarea
        {id}
        rows="6"
        bind:value={draft.files[path]}
        aria-describedby={describedby}
        spellcheck="false"></textarea>
    {/snippet}
  </Field>
{/each}
{#if variables.length + draft.missingSecrets.length > 0}
  <section aria-label="Values">
    <h3>The file needs these values</h3>
    <Columns>
      {#each variables as name (name)}
        <TextField
          label={name}
          hint="If you leave it blank, its value is empty."
          code
          bind:value={() => draft.variables[name] ?? "", (value) => (draft.variables[name] = value)}
        />
      {/each}
      {#each draft.missingSecrets as name (name)}
        <SecretField
          label={name}
          hint="A secret, stored encrypted."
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
