<!-- @component User-defined alert rules, with a form for a new rule. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import type { AlertRuleRow } from "$lib/ipc/bindings";
  import type { RulesEdit } from "$lib/state/alerts.svelte";
  import type { Result } from "$lib/state/commands";

  import { metricNames, type RuleDraft, ruleText, unitLabel } from "./rule";

  type Props = {
    rules: readonly AlertRuleRow[];
    /** Names of agents and computers, as rules spell them. */
    names: Readonly<Record<RuleDraft["kind"], readonly string[]>>;
    /** Reason why rules cannot be changed. */
    reason: string | null;
    onchange: (edit: RulesEdit) => Promise<Result<unknown>>;
  };
  const { rules, names, reason, onchange }: Props = $props();
  const id = $props.id();

  const KINDS = { agent: { label: "Agent" }, node: { label: "Computer" } };
  const COMPARISONS = { above: { label: "Above" }, below: { label: "Below" } };
  const EMPTY: RuleDraft = {
    name: "",
    kind: "agent",
    subject: "*",
    metric: "memory",
    comparison: "above",
    limit: null,
    seconds: 30,
  };

  let draft = $state({ ...EMPTY });
  let fault = $state<string>();

  const definitions = $derived(rules.flatMap(({ definition }) => definition ?? []));
  const unit = $derived(unitLabel(draft));
  const incompleteReason = $derived(
    draft.name === "" ? "Name the rule first." : draft.limit === null ? "State a limit." : null,
  );

  async function change(edit: RulesEdit): Promise<boolean> {
    const result = await onchange(edit);
    fault = result.ok ? undefined : result.text;
    return result.ok;
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if ((reason ?? incompleteReason) !== null) return;
    if (await change((definitions) => [...definitions, ruleText(draft)])) draft = { ...EMPTY };
  }
</script>

{#if definitions.length > 0}
  <ul>
    {#each definitions as rule (rule)}
      {@const [name = rule] = rule.split(":")}
      <li>
        <code>{rule}</code>
        <Button
          small
          {reason}
          aria-label="Remove the rule {name}"
          onclick={() =>
            change((definitions) => definitions.filter((definition) => definition !== rule))}
          >Remove</Button
        >
      </li>
    {/each}
  </ul>
{/if}
<details>
  <summary>Add a rule</summary>
  <form onsubmit={add}>
    <TextField label="Name" placeholder="late" bind:value={draft.name} />
    <SelectField label="Of" options={KINDS} bind:value={draft.kind} />
    <Field label="Which" hint="* for all">
      {#snippet children({ id: field, describedby })}
        <input
          id={field}
          list="{id}-names"
          bind:value={draft.subject}
          aria-describedby={describedby}
          required
        />
      {/snippet}
    </Field>
    <Field label="Metric">
      {#snippet children({ id: field })}
        <input id={field} list="{id}-metrics" bind:value={draft.metric} required />
      {/snippet}
    </Field>
    <SelectField label="Is" options={COMPARISONS} bind:value={draft.comparison} />
    <NumberField
      label={unit === "" ? "Limit" : `Limit (${unit})`}
      min={0}
      bind:value={draft.limit}
    />
    <NumberField label="For seconds" min={1} bind:value={draft.seconds} />
    <Button type="submit" reason={reason ?? incompleteReason}>Add rule</Button>
    <datalist id="{id}-names">
      {#each names[draft.kind] as name (name)}<option value={name}></option>{/each}
    </datalist>
    <datalist id="{id}-metrics">
      {#each metricNames(draft.kind) as { name, label } (name)}
        <option value={name}>{label}</option>
      {/each}
    </datalist>
  </form>
</details>
{#if fault}<p role="alert">{fault}</p>{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-1);
    margin-bottom: var(--space-3);
  }

  li {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  summary {
    width: fit-content;
    color: var(--color-text-soft);
    cursor: pointer;
  }

  form {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(var(--size-label), 1fr));
    gap: var(--space-2) var(--space-3);
    margin-top: var(--space-2);
  }

  form > :global(.button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }

  p {
    margin-top: var(--space-2);
    color: var(--color-text-bad);
  }
</style>
