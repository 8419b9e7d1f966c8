<!-- @component Tasks and their distribution over agents. A part of the page Load. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import JobTable from "$features/balancer/JobTable.svelte";
  import Spread from "$features/balancer/Spread.svelte";
  import Submit from "$features/balancer/Submit.svelte";
  import TaskTable from "$features/balancer/TaskTable.svelte";
  import ScheduleTable from "$features/schedules/ScheduleTable.svelte";
  import Workflows from "$features/workflows/Workflows.svelte";
  import { count } from "$lib/format/number";
  import { STUCK_LABELS } from "$lib/format/task";
  import { operatorReason, workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { schedules } from "$lib/state/schedules.svelte";
  import { tasks } from "$lib/state/tasks.svelte";

  const balance = $derived(tasks.balance);
  const recentTasks = $derived(tasks.page?.tasks.filter((task) => !task.is_job));
  /** Agents with their nodes; the balancer leaves out the node of an idle agent. */
  const agents = $derived(
    (balance?.agents ?? [])
      // The balancer lists jobs under the id of their node. Those entries are not agents.
      .filter(({ agent }) => !cluster.nodeById.has(agent))
      .map((agent) => {
        const node = agent.node ?? cluster.agent(agent.agent)?.node ?? undefined;
        return node === undefined ? agent : { ...agent, node };
      }),
  );
  const activeQueues = $derived(
    (balance?.queues ?? []).filter((queue) => queue.waiting + queue.running > 0 && !queue.is_job),
  );
  const auctioned = $derived(
    balance?.strategy === "auction" ||
      (balance?.queues ?? []).some((queue) => queue.strategy === "auction"),
  );

  $effect(() => tasks.start());
  $effect(() => schedules.start());
</script>

<Section title="Tasks" card>
  <Submit
    reason={workerReason()}
    {auctioned}
    onsubmit={(requirements) => tasks.submit(requirements)}
  />
  {#if tasks.fault !== null}<p role="alert">{tasks.fault}</p>{/if}
  {#each activeQueues as { queue, running, waiting, stuck } (queue)}
    <p role="status">
      {queue}: {count(running)} running, {count(waiting)} queued.
      {stuck === undefined ? "" : STUCK_LABELS[stuck]}
    </p>
  {/each}
  {#if recentTasks === undefined}
    <p class="quiet" role="status">Loading…</p>
  {:else if recentTasks.length === 0}
    <p class="quiet">
      No tasks yet. A task runs on an agent with the required capabilities, and on another if that
      one fails. Start an agent with a capability, then submit a task here or with covey task
      submit.
    </p>
  {:else if activeQueues.length === 0}
    <p class="quiet" role="status">All tasks have ended.</p>
  {/if}
</Section>

<Section title="Schedules" card>
  {#if schedules.fault !== null}<p role="alert">{schedules.fault}</p>{/if}
  {#if schedules.list === undefined}
    {#if schedules.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if schedules.list.length > 0}
    <ScheduleTable
      schedules={schedules.list}
      now={now()}
      reason={operatorReason()}
      onrun={(name) => schedules.run(name)}
      onremove={(name) => schedules.remove(name)}
    />
  {:else}
    <p class="quiet">
      No schedules yet. A schedule runs a command at planned times, on one computer each time. Add
      one with covey schedule add.
    </p>
  {/if}
</Section>

<Workflows />

{#if agents.length > 0}
  <Section title="Task distribution" card>
    <Spread {agents} nodeName={(id) => cluster.nodeName(id)} {auctioned} />
  </Section>
{/if}

{#if tasks.jobs.length > 0}
  <Section title="Jobs" card>
    <!-- A region that scrolls must be reachable by keyboard. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="room" tabindex="0" role="group" aria-label="Newest jobs">
      <JobTable
        jobs={tasks.jobs}
        shown={tasks.selectedJob}
        output={tasks.output}
        nodeName={(id) => cluster.nodeName(id)}
        reason={operatorReason()}
        onshow={(job) => tasks.show(job)}
        oncancel={(job) => tasks.cancel(job)}
      />
    </div>
  </Section>
{/if}

{#if recentTasks && recentTasks.length > 0}
  <Section title="Recent tasks" card>
    <!-- A region that scrolls must be reachable by keyboard. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="room" tabindex="0" role="group" aria-label="Newest tasks">
      <TaskTable
        tasks={recentTasks}
        reason={operatorReason()}
        oncancel={(task) => tasks.cancel(task)}
      />
    </div>
  </Section>
{/if}

<style>
  .room {
    max-height: var(--size-tall);
    overflow: hidden auto;
  }

  p {
    margin: var(--space-2) 0;
    font-size: var(--text-small);
  }
</style>
