<!-- @component Adoption of several stacks: one plan, one confirmation, and then the progress. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import PlanNotes from "$features/import/PlanNotes.svelte";
  import { accessText, workloadOf } from "$features/import/plan";
  import { pluralize } from "$lib/format/number";
  import type { FoundStack, ImportedAgent } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { notifyOutcomes } from "$lib/state/adoption";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer } from "$lib/state/commands";
  import { Place } from "$lib/state/place";

  import AdoptionAdvice from "./AdoptionAdvice.svelte";
  import { AdoptionBatch } from "./batch.svelte";
  import BatchProgress from "./BatchProgress.svelte";
  import PlannedAdoption from "./PlannedAdoption.svelte";
  import PlannedMounts from "./PlannedMounts.svelte";

  type Props = { node: string; stacks: readonly FoundStack[]; onclose: () => void };
  const { node, stacks, onclose }: Props = $props();

  const batch = untrack(() => new AdoptionBatch(node, stacks));

  const count = $derived(pluralize(batch.names.length, "stack"));
  const variables = $derived(Object.keys(batch.variables));
  const summary = $derived.by(() => {
    if (batch.outcomes) {
      const done = batch.outcomes.filter(({ error }) => error === null).length;
      return `Adopted ${done} of ${count}.`;
    }
    if (batch.hasStarted) return "Working. This continues if you close the dialog.";
    if (!batch.isCurrent) return "Reading the stacks and measuring their folders…";
    return `Covey adopts ${count}, one at a time, in the order below.`;
  });
  const reason = $derived.by(() => {
    if (!batch.isCurrent) return "Preparing the plan…";
    return batch.names.length === 0 ? "There is no stack to adopt." : adminReason();
  });

  $effect(() => batch.refresh());

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null || batch.hasStarted) return;

    const place = new Place();
    await batch.start();
    place.finishDialog(batch.error, () => undefined);
    if (batch.outcomes && !place.isDialogOpen()) notifyOutcomes("Adopted", batch.outcomes);
  }
</script>

{#snippet details(agent: ImportedAgent)}
  {#if agent.adoption}
    {#if !agent.adoption.is_running}<p>It doesn't run now. Covey starts it on its data.</p>{/if}
    <PlannedAdoption adoption={agent.adoption} />
  {/if}
  <PlannedMounts
    mounts={agent.mounts}
    chosen={batch.mounts}
    onchoose={(source, choice) => batch.chooseMount(source, choice)}
  />
  {#if agent.access.length > 0}
    <Folded label="Gets access to">
      <ul class="access">
        {#each agent.access as access, index (index)}<li>{accessText(access)}</li>{/each}
      </ul>
    </Folded>
  {/if}
{/snippet}

<Modal
  title="Adopt all stacks{isOtherComputer(node) ? ` on ${cluster.nodeName(node)}` : ''}"
  wide
  {onclose}
>
  <form id="adopt-all" novalidate onsubmit={submit}>
    {#if batch.error}<p class="bad" role="alert">{batch.error}</p>{/if}
    <p role="status"><strong>{summary}</strong></p>
    {#if batch.hasStarted}
      <BatchProgress names={batch.names} goal="Adopted" outcomes={batch.outcomes} />
    {:else}
      <div class="selection" role="group" aria-label="Stacks to adopt">
        {#each stacks as { name, running } (name)}
          <label>
            <input
              type="checkbox"
              bind:checked={
                () => batch.selected[name] ?? false, (on) => (batch.selected[name] = on)
              }
            />
            {name}{running === 0 ? " (stopped)" : ""}
          </label>
        {/each}
      </div>
      <AdoptionAdvice {node}>
        Covey takes a snapshot while a stack runs, and then restarts it once, on the same images and
        files. If that fails, the stack stays under Compose, and the others continue.
      </AdoptionAdvice>
      {#if variables.length > 0}
        <section aria-label="Values">
          <h3>The files need these values</h3>
          <Columns>
            {#each variables as name (name)}
              <TextField
                label={name}
                hint="For every stack that lacks this variable."
                code
                bind:value={
                  () => batch.variables[name] ?? "", (value) => (batch.variables[name] = value)
                }
              />
            {/each}
          </Columns>
        </section>
      {/if}
      <ol>
        {#each batch.preview?.stacks ?? [] as { stack, plan, obstacles } (stack)}
          {const agents = $derived(plan?.agents ?? [])}
          <li aria-label={stack}>
            <strong>{stack}</strong>
            <code class="quiet">{agents.map(({ spec }) => workloadOf(spec)).join(", ")}</code>
            {#each obstacles as obstacle, index (index)}
              <p class="bad" role="alert">Left out: {obstacle.replaceAll("`", "")}.</p>
            {/each}
            {#each agents as agent, index (index)}{@render details(agent)}{/each}
          </li>
        {/each}
      </ol>
      {#if batch.preview?.outlook}
        <section aria-label="Failover">
          <p>{batch.preview.outlook}</p>
          {#each Object.entries(batch.preview.without_failover) as [name, cause] (name)}
            <p class="quiet">{name} can't: {cause}.</p>
          {/each}
        </section>
      {/if}
      <PlanNotes notes={batch.preview?.notes ?? []} />
    {/if}
  </form>
  {#snippet footer()}
    {#if batch.hasStarted}
      <Button look={batch.outcomes ? "primary" : "plain"} onclick={onclose}>
        {batch.outcomes ? "Done" : "Continue in the background"}
      </Button>
    {:else}
      <Button onclick={onclose}>Cancel</Button>
      <Button look="primary" type="submit" form="adopt-all" {reason}>
        Adopt {batch.isCurrent ? count : "stacks"}
      </Button>
    {/if}
  {/snippet}
</Modal>

<style>
  form,
  section,
  ol {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  .selection {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-4);
  }

  input {
    vertical-align: middle;
  }

  ol > li {
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
  }

  .access {
    padding-left: var(--space-5);
    color: var(--color-text-soft);
    font-size: var(--text-small);
    list-style: disc;
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
