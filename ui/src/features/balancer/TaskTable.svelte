<!-- @component The newest tasks, with their progress and results. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { span } from "$lib/format/time";
  import { TASK_STATUSES, formatPay } from "$lib/format/task";
  import { describeJson } from "$lib/format/text";
  import type { TaskView } from "$lib/ipc/bindings";

  type Props = {
    tasks: readonly TaskView[];
    /** Reason why tasks cannot be cancelled. */
    reason: string | null;
    oncancel: (task: number) => unknown;
  };
  const { tasks, reason, oncancel }: Props = $props();

  const hasPaidTasks = $derived(tasks.some((task) => task.pay !== undefined));
  const summary = (task: TaskView) =>
    task.reason ?? (task.value === undefined ? "" : describeJson(task.value));
</script>

<Table dense label="Recent tasks">
  <thead>
    <tr>
      <th scope="col" class="slim">Task</th>
      <th scope="col" class="roomy">Method</th>
      <th scope="col">State</th>
      <th scope="col">Agent</th>
      <th scope="col" class="number slim">Age</th>
      {#if hasPaidTasks}<th scope="col" class="number roomy">Price</th>{/if}
      <th scope="col" class="wide roomy">Result</th>
      <th scope="col" class="slim action"><span class="unseen">Cancel</span></th>
    </tr>
  </thead>
  <tbody>
    {#each tasks as task (task.task)}
      <tr data-state={task.state}>
        <th scope="row">{task.task}</th>
        <td class="roomy" title={task.method}>{task.method}</td>
        <td><StatusMark {...TASK_STATUSES[task.state]} /></td>
        <td title={task.agent}>{task.agent ?? "–"}</td>
        <td class="number">{span(task.elapsed_ms)}</td>
        {#if hasPaidTasks}<td class="number roomy">{formatPay(task)}</td>{/if}
        <td class="roomy" title={summary(task)}>{summary(task)}</td>
        <td>
          {#if task.state === "queued" || task.state === "running"}
            <Button
              small
              {reason}
              aria-label="Cancel task {task.task}"
              onclick={() => oncancel(task.task)}
            >
              Cancel
            </Button>
          {/if}
        </td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .slim {
    width: 7%;
  }

  .wide {
    width: 24%;
  }

  @media (width < 560px) {
    .slim {
      width: 16%;
    }

    .action {
      width: 24%;
    }
  }
</style>
