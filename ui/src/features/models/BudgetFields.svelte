<!-- @component Fields for the budget of a key. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { type BudgetDraft, budgetOf } from "$lib/format/modelKey";

  type Props = { draft: BudgetDraft };
  let { draft = $bindable() }: Props = $props();

  const PERIODS = {
    none: { label: "No limit" },
    day: { label: "Each day", hint: "The budget resets at midnight UTC." },
    month: { label: "Each month", hint: "The budget resets on the first of the month." },
  };
</script>

<SelectField
  label="Budget"
  options={PERIODS}
  bind:value={() => draft.period, (period) => (draft = { ...draft, period })}
/>
{#if draft.period !== "none"}
  <TextField
    label="Tokens"
    inputmode="numeric"
    hint="Questions and answers both count. A page of text has about 600 tokens."
    fault={budgetOf(draft) === undefined ? "Enter a whole number." : undefined}
    bind:value={() => draft.tokens, (tokens) => (draft = { ...draft, tokens })}
  />
{/if}
