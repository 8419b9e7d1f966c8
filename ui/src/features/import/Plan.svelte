<!-- @component Plan of an import with the fields that it needs, and then the outcome of its start. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import { pluralize } from "$lib/format/number";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer } from "$lib/state/commands";
  import { fileName, type ImportFile } from "$lib/state/import";
  import { secrets } from "$lib/state/secrets.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { Place } from "$lib/state/place";

  import { ImportDraft } from "./draft.svelte";
  import { isFirstStart, stackWordsOf, summaryOf } from "./plan";
  import PlanAccess from "./PlanAccess.svelte";
  import PlanEdits from "./PlanEdits.svelte";
  import PlanFields from "./PlanFields.svelte";
  import PlannedAgent from "./PlannedAgent.svelte";
  import PlanNotes from "./PlanNotes.svelte";
  import PlanSteps from "./PlanSteps.svelte";

  type Props = {
    file: ImportFile;
    onback?: () => void;
    /** Called once all steps have succeeded. */
    onapplied?: () => unknown;
    onclose: () => void;
  };
  const { file, onback, onapplied, onclose }: Props = $props();

  let draft = $state.raw(untrack(() => new ImportDraft(file)));

  const agents = $derived(draft.plan?.agents ?? []);
  const hasStarted = $derived(draft.before !== undefined);
  const steps = $derived(draft.comparison?.steps ?? []);
  const namesWithData = $derived(steps.filter((step) => step.has_data).map((step) => step.name));
  const conflicts = $derived(draft.namesOf("replace"));
  const reason = $derived.by(() => {
    if (!draft.isCurrent) return "Preparing the plan…";
    if (draft.changes.length === 0) return "There is nothing to change.";
    if (conflicts.length > 0 && !draft.replace) return "Some names are taken.";
    const secret = draft.missingSecrets.find((name) => !draft.secretValues[name]);
    if (secret) return `Enter the secret ${secret}.`;
    return draft.comparison?.obstacles[0] ?? draft.prefixFault ?? adminReason();
  });
  const title = $derived.by(() => {
    const name = file.edit?.name ?? file.stack;
    const place = isOtherComputer(file.node) ? ` on ${cluster.nodeName(file.node)}` : "";
    return (name === undefined ? `Import ${fileName(file.path)}` : `Plan for ${name}`) + place;
  });
  const stackWords = $derived(stackWordsOf(draft.plan, draft.changes, draft.outcomes));
  const summary = $derived(
    hasStarted && draft.outcomes === undefined
      ? "Working. This continues if you close the dialog."
      : (stackWords?.summary ?? summaryOf(steps, draft.changes, draft.outcomes)),
  );
  const label = $derived.by(() => {
    const count = draft.changes.length;
    if (count === 0) return "Apply";
    if (stackWords) return stackWords.label;
    return isFirstStart(draft.changes)
      ? `Start ${pluralize(count, "agent")}`
      : `Apply ${pluralize(count, "change")}`;
  });

  $effect(() => draft.refresh());
  $effect(() => secrets.start());

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null) return;

    const place = new Place();
    await draft.start();
    place.finishDialog(draft.error, () => undefined);
    if (!draft.outcomes?.every(({ error }) => error === null)) return;

    if (!place.isDialogOpen())
      notify("ok", `Applied ${draft.outcomes.map(({ name }) => name).join(", ")}`);
    onapplied?.();
  }
</script>

<Modal {title} wide {onclose}>
  <form id="import-plan" novalidate onsubmit={submit}>
    {#if draft.error}<p class="bad" role="alert">{draft.error}</p>{/if}
    {#if draft.plan}<p role="status"><strong>{summary}</strong></p>{/if}
    {#if !hasStarted}
      {#each draft.comparison?.obstacles ?? [] as obstacle, index (index)}<p
          class="bad"
          role="alert"
        >
          {obstacle.replaceAll("`", "")}
        </p>{/each}
      <PlanFields bind:draft {conflicts} />{/if}
    {#if draft.plan}
      <ol>
        {#each agents as agent, index (index)}<PlannedAgent {agent} {draft} {onclose} />{/each}
      </ol>
      <PlanSteps bind:draft />
    {:else if draft.error === undefined}
      <p class="quiet">Reading the file…</p>
    {/if}
    {#if !hasStarted}
      {#each namesWithData as name (name)}<PlanEdits {name} />{/each}
      <PlanAccess {draft} />
      <PlanNotes notes={draft.plan?.notes ?? []} />
      {#if file.text !== undefined}
        <p class="quiet small">
          Covey read only this text, not the files next to it, such as .env. To include them, go
          back and choose the file.
        </p>
      {/if}
    {/if}
  </form>
  {#snippet footer()}
    {#if hasStarted}
      <Button look={draft.outcomes ? "primary" : "plain"} onclick={onclose}>
        {draft.outcomes ? "Done" : "Continue in the background"}
      </Button>
    {:else}
      {#if onback}<span class="back"><Button look="ghost" onclick={onback}>Back</Button></span>{/if}
      <Button onclick={onclose}>Cancel</Button>
      <Button look="primary" type="submit" form="import-plan" {reason}>
        {label}
      </Button>
    {/if}
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-4);
    overflow-wrap: anywhere;
  }

  ol {
    display: grid;
    gap: var(--space-2);
  }

  .small {
    font-size: var(--text-small);
  }

  .bad {
    color: var(--color-text-bad);
  }

  .back {
    margin-right: auto;
  }
</style>
