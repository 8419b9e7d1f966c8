<!-- @component Form of a question to people, generated from its JSON Schema. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import { fieldsOf, formAnswer } from "$lib/format/question";

  type Props = {
    /** JSON Schema as JSON. */
    schema: string;
    /** Reason why no answer can be sent. */
    reason: string | null;
    onanswer: (answer: unknown) => unknown;
  };
  const { schema, reason, onanswer }: Props = $props();

  let inputs = $state<Record<string, string>>({});

  const fields = $derived(fieldsOf(schema));
  const answer = $derived(formAnswer(fields, inputs));
  const disabledReason = $derived(
    reason ?? (answer === null ? "Fill in the required fields." : null),
  );
</script>

<form
  onsubmit={(event) => {
    event.preventDefault();
    if (disabledReason === null) onanswer(answer);
  }}
>
  <Columns>
    {#each fields as { name, label, hint, kind, options, required } (name)}
      <Field label={required ? `${label} (required)` : label} {hint}>
        {#snippet children({ id, describedby })}
          {#if options.length > 0}
            <select {id} aria-describedby={describedby} bind:value={inputs[name]}>
              <option value=""></option>
              {#each options as option (option)}
                <option value={option}>
                  {kind === "boolean" ? (option === "true" ? "Yes" : "No") : option}
                </option>
              {/each}
            </select>
          {:else}
            <input
              {id}
              aria-describedby={describedby}
              inputmode={kind === "number" ? "decimal" : "text"}
              autocomplete="off"
              value={inputs[name] ?? ""}
              oninput={(event) => (inputs[name] = event.currentTarget.value)}
            />
          {/if}
        {/snippet}
      </Field>
    {/each}
  </Columns>
  <div><Button type="submit" look="primary" reason={disabledReason}>Send answer</Button></div>
</form>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }
</style>
