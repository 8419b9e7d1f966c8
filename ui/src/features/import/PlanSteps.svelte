<!-- @component Schedules of an import, and all that its file no longer has. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import { joinList } from "$lib/format/text";

  import type { ImportDraft } from "./draft.svelte";
  import FieldChanges from "./FieldChanges.svelte";
  import { stepText } from "./plan";

  type Props = { draft: ImportDraft };
  let { draft = $bindable() }: Props = $props();

  const steps = $derived(draft.comparison?.steps ?? []);
  const removals = $derived(steps.filter(({ action }) => action === "remove"));
  const schedules = $derived(
    steps.filter(({ subject, action }) => subject === "schedule" && action !== "remove"),
  );
  const withData = $derived(removals.filter((step) => step.has_data).map(({ name }) => name));
  const hint = $derived(
    withData.length === 0
      ? "No longer in the file."
      : `No longer in the file. The data of ${joinList(withData).join("")} is removed, too.`,
  );
</script>

{#each [...schedules, ...(draft.outcomes && draft.prune ? removals : [])] as step (step)}
  {const outcome = $derived(
    draft.outcomes?.find(({ name, subject }) => name === step.name && subject === step.subject),
  )}
  <div>
    <p class={{ bad: Boolean(outcome?.error) }}>
      {step.subject === "schedule" ? "Schedule" : "Agent"} <strong>{step.name}</strong>:
      {stepText(step, draft.outcomes && (outcome ?? null))}
    </p>
    <FieldChanges changes={step.changes} />
  </div>
{/each}
{#if draft.before === undefined}
  {#if removals.length > 0}
    <CheckField
      label="Remove {joinList(removals.map(({ name }) => name)).join('')}"
      {hint}
      bind:checked={draft.prune}
    />
  {/if}
{/if}

<style>
  .bad {
    color: var(--color-text-bad);
  }
</style>
