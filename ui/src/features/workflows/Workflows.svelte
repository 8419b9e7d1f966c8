<!-- @component Workflows with their progress, and the steps of the chosen one as a graph and a table. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import WorkRow from "$features/jobs/WorkRow.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { ago, formatDateTime } from "$lib/format/time";
  import { describeFailure, describeWorkflow, workflowMark } from "$lib/format/workflow";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { workflows } from "$lib/state/workflows.svelte";

  import Steps from "./Steps.svelte";

  type Props = { onstart: () => void };
  const { onstart }: Props = $props();

  $effect(() => workflows.start());
</script>

<Section title="Workflows" card>
  {#snippet tools()}
    <Button small reason={adminReason()} onclick={onstart}>Start a workflow</Button>
  {/snippet}
  {#if workflows.fault !== null}<p role="alert">{workflows.fault}</p>{/if}
  {#if workflows.list === undefined}
    {#if workflows.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if workflows.list.length > 0}
    <ul>
      {#each workflows.list as row (row.name)}
        {const isChosen = $derived(row.name === workflows.selectedName)}
        <WorkRow
          name={row.name}
          mark={workflowMark(row)}
          isOpen={isChosen}
          ontoggle={() => workflows.choose(isChosen ? null : row.name)}
        >
          {#snippet actions()}
            {#if row.state === "running"}
              <Confirm
                action="Cancel {row.name}"
                sentence="Running steps stop, and the effects of the others are undone."
                keep="Keep workflow"
                reason={row.owner === cluster.self?.id ? workerReason() : adminReason()}
                line={commandLineOf("workflow.cancel", row.name)}
                onconfirm={() => workflows.cancel(row.name)}
              >
                Cancel…
              </Confirm>
            {/if}
          {/snippet}
          <p class="quiet" title={formatDateTime(row.at)}>
            {describeWorkflow(row)} · started
            {ago(row.at, now())}
          </p>
          {#if row.reason !== null}<p>{describeFailure(row.reason)}</p>{/if}
          {#if isChosen && workflows.view !== undefined}<Steps view={workflows.view} />{/if}
        </WorkRow>
      {/each}
    </ul>
  {:else}
    <p class="quiet">
      No workflows yet. A workflow runs commands that depend on each other, and undoes them after a
      failure.
    </p>
  {/if}
</Section>
