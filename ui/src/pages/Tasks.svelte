<!-- @component Tasks and their distribution over agents. A part of the page Jobs. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Spread from "$features/balancer/Spread.svelte";
  import Strategy from "$features/balancer/Strategy.svelte";
  import Submit from "$features/balancer/Submit.svelte";
  import TaskTable from "$features/balancer/TaskTable.svelte";
  import { count } from "$lib/format/number";
  import { STUCK_LABELS } from "$lib/format/task";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tasks } from "$lib/state/tasks.svelte";

  /** Distribution of tasks. The balancer also lists the queues of jobs, and computers as their agents. */
  const balance = $derived(
    tasks.balance && {
      ...tasks.balance,
      queues: tasks.balance.queues.filter((queue) => !queue.is_job),
      agents: tasks.balance.agents.filter(({ agent }) => !/^[0-9a-f]{64}$/u.test(agent)),
    },
  );
  const recentTasks = $derived(tasks.page?.tasks.filter((task) => !task.is_job));
  /** Agents with their nodes; the balancer leaves out the node of an idle agent. */
  const agents = $derived(
    (balance?.agents ?? []).map((agent) => {
      const node = agent.node ?? cluster.agent(agent.agent)?.node ?? undefined;
      return node === undefined ? agent : { ...agent, node };
    }),
  );
  const activeQueues = $derived(
    (balance?.queues ?? []).filter((queue) => queue.waiting + queue.running > 0),
  );
  const auctioned = $derived(
    balance?.strategy === "auction" ||
      (balance?.queues ?? []).some((queue) => queue.strategy === "auction"),
  );

  $effect(() => tasks.start());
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
      No tasks yet. A task runs on an agent with the required skills, and on another if that one
      fails. Start an agent with a skill, then submit a task here.
    </p>
  {:else if activeQueues.length === 0}
    <p class="quiet" role="status">No tasks are waiting or running.</p>
  {/if}
</Section>

{#if agents.length > 0}
  <Section title="Task distribution" card>
    <Spread {agents} nodeName={(id) => cluster.nodeName(id)} {auctioned} />
  </Section>
{/if}

{#if recentTasks && recentTasks.length > 0}
  <Section title="Recent tasks" card>
    <!-- A region that scrolls must be reachable by keyboard. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <div class="room" tabindex="0" role="group" aria-label="Newest tasks">
      <TaskTable
        tasks={recentTasks}
        reason={adminReason()}
        oncancel={(task) => tasks.cancel(task)}
      />
    </div>
  </Section>
{/if}

{#if balance}
  <Section title="How tasks are shared out" card>
    <Strategy
      {balance}
      reason={adminReason()}
      preview={(queue, strategy, burst) => tasks.preview(queue, strategy, burst)}
      onchoose={(queue, strategy, label) => tasks.choose(queue, strategy, label)}
    />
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
