<!-- @component User-defined alert rules, with a form for a new rule. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import type { AlertRuleRow, MetricRow } from "$lib/ipc/bindings";
  import { readMetricList, type RulesEdit } from "$lib/state/problems.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import type { Result } from "$lib/state/commands";
  import { Place } from "$lib/state/place";

  import {
    describeRule,
    describeSubject,
    metricOptions,
    type RuleDraft,
    ruleText,
    unitLabel,
  } from "./rule";

  type Props = {
    rules: readonly AlertRuleRow[];
    /** Names of agents and computers, as rules spell them. */
    names: Readonly<Record<RuleDraft["kind"], readonly string[]>>;
    /** Reason why rules cannot be changed. */
    reason: string | null;
    onchange: (edit: RulesEdit) => Promise<Result<unknown>>;
  };
  const { rules, names, reason, onchange }: Props = $props();

  const KINDS = { agent: { label: "Agent" }, node: { label: "Computer" } };
  const COMPARISONS = { above: { label: "Above" }, below: { label: "Below" } };
  const EMPTY: RuleDraft = {
    kind: "agent",
    subject: "*",
    metric: "memory",
    comparison: "above",
    limit: null,
    seconds: 30,
  };

  let draft = $state({ ...EMPTY });
  let fault = $state<string>();
  let metrics = $state.raw<readonly MetricRow[]>([]);

  const definitions = $derived(rules.flatMap(({ definition }) => definition ?? []));
  const unit = $derived(unitLabel(draft));
  const subjects = $derived(
    Object.fromEntries(
      ["*", ...names[draft.kind]].map((name) => [
        name,
        { label: describeSubject(draft.kind, name, cluster.nodes) },
      ]),
    ),
  );
  const incompleteReason = $derived(
    draft.limit === null ? "State a limit." : draft.seconds === null ? "State a time." : null,
  );

  async function loadMetrics() {
    const result = await readMetricList();
    if (result.ok) metrics = result.value;
    else fault = result.text;
  }

  async function change(edit: RulesEdit): Promise<boolean> {
    const result = await onchange(edit);
    fault = result.ok ? undefined : result.text;
    return result.ok;
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if ((reason ?? incompleteReason) !== null) return;
    const rule = { ...draft };

    const place = new Place(() => draft);
    const isAdded = await change((definitions) => [...definitions, ruleText(rule, definitions)]);
    if (isAdded && place.hasSameInput()) draft = { ...EMPTY };
  }
</script>

{#if definitions.length > 0}
  <ul>
    {#each definitions as rule (rule)}
      {const sentence = $derived(describeRule(rule, cluster.nodes))}
      <li>
        <span>{sentence}</span>
        <Button
          small
          {reason}
          aria-label="Remove the rule {sentence}"
          onclick={() =>
            change((definitions) => definitions.filter((definition) => definition !== rule))}
        >
          Remove
        </Button>
      </li>
    {/each}
  </ul>
{:else}
  <p class="quiet none">
    Add a rule to be warned when a value passes a limit, such as an agent's memory or a computer's
    temperature.
  </p>
{/if}
<details ontoggle={loadMetrics}>
  <summary>Add a rule</summary>
  <form novalidate onsubmit={add}>
    <SelectField
      label="Watch"
      options={KINDS}
      bind:value={() => draft.kind, (kind) => (draft = { ...EMPTY, kind })}
    />
    <SelectField label="Which" options={subjects} bind:value={draft.subject} />
    <SelectField
      label="Value"
      options={metricOptions(metrics, draft.kind)}
      bind:value={draft.metric}
    />
    <SelectField label="Is" options={COMPARISONS} bind:value={draft.comparison} />
    <NumberField
      label={unit === "" ? "Limit" : `Limit (${unit})`}
      min={0}
      bind:value={draft.limit}
    />
    <NumberField label="For seconds" min={1} bind:value={draft.seconds} />
    <p class="preview">
      {incompleteReason === null ? describeRule(ruleText(draft, []), cluster.nodes) : ""}
      <Button type="submit" look="primary" reason={reason ?? incompleteReason}>Add rule</Button>
    </p>
  </form>
</details>
{#if fault}<p class="fault" role="alert">{fault}</p>{/if}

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
    grid-template-columns: repeat(auto-fill, minmax(var(--size-card), 1fr));
    align-items: start;
    gap: var(--space-2) var(--space-3);
    margin-top: var(--space-2);
  }

  .preview {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    align-items: center;
    justify-content: flex-end;
    gap: var(--space-3);
  }

  .none {
    margin-bottom: var(--space-2);
  }

  .fault {
    margin-top: var(--space-2);
    color: var(--color-text-bad);
  }
</style>
