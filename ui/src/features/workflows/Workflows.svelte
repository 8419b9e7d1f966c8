<!-- @component Workflows with their progress, and the steps of the chosen one as a graph and a table. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { count } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { ago, formatDateTime, span } from "$lib/format/time";
  import { stepMark, workflowMark } from "$lib/format/workflow";
  import { operatorReason, workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { workflows } from "$lib/state/workflows.svelte";

  import StepGraph from "./StepGraph.svelte";

  $effect(() => workflows.start());
</script>

<Section title="Workflows" card>
  {#if workflows.fault !== null}<p role="alert">{workflows.fault}</p>{/if}
  {#if workflows.list === undefined}
    {#if workflows.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if workflows.list.length > 0}
    <Table dense label="Workflows">
      <thead>
        <tr>
          <th scope="col">Workflow</th>
          <th scope="col">State</th>
          <th scope="col" class="number">Steps</th>
          <th scope="col" class="number roomy">Started</th>
          <th scope="col" class="number roomy">Duration</th>
          <th scope="col" class="actions"><span class="unseen">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each workflows.list as row (row.name)}
          {@const isChosen = row.name === workflows.selectedName}
          <tr data-workflow={row.name} aria-selected={isChosen}>
            <th scope="row" title={row.name}>{row.name}</th>
            <td title={row.reason}><StatusMark {...workflowMark(row)} /></td>
            <td class="number">{count(row.ended)} of {count(row.total)}</td>
            <td class="number roomy" title={formatDateTime(row.at)}>{ago(row.at, now())}</td>
            <td class="number roomy">{span(row.elapsed_ms)}</td>
            <td>
              <Button
                small
                aria-label="Steps of {row.name}"
                aria-pressed={isChosen}
                onclick={() => workflows.choose(isChosen ? null : row.name)}>Steps</Button
              >
              {#if row.state === "running"}
                <Confirm
                  action="Cancel {row.name}"
                  sentence="Running steps stop, and the effects of the others are undone."
                  keep="Keep workflow"
                  reason={row.owner === cluster.self?.id ? workerReason() : operatorReason()}
                  line={commandLineOf("workflow.cancel", row.name)}
                  onconfirm={() => workflows.cancel(row.name)}>Cancel…</Confirm
                >
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {:else}
    <p class="quiet">
      No workflows yet. A workflow runs commands that depend on each other, and undoes them after a
      failure. Start one with covey workflow start.
    </p>
  {/if}
  {#if workflows.view !== undefined}
    {@const { workflow, steps } = workflows.view}
    {#if workflow.reason !== null}<p>{workflow.reason}</p>{/if}
    <StepGraph {steps} />
    <Table dense label="Steps of {workflow.name}">
      <thead>
        <tr>
          <th scope="col">Step</th>
          <th scope="col">State</th>
          <th scope="col">Needs</th>
          <th scope="col" class="roomy">Reason</th>
        </tr>
      </thead>
      <tbody>
        {#each steps as step (step.name)}
          <tr data-step={step.name}>
            <th scope="row" title={step.name}>{step.name}</th>
            <td><StatusMark {...stepMark(step)} /></td>
            <td title={step.needs.join(", ")}>{step.needs.join(", ") || "–"}</td>
            <td class="roomy" title={step.reason}>{step.reason ?? "–"}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</Section>

<style>
  .actions {
    width: 24%;
  }

  p {
    margin: var(--space-2) 0;
    font-size: var(--text-small);
  }
</style>
