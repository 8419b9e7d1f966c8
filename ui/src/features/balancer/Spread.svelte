<!-- @component Tasks assigned to each node and each agent, as bars with numbers. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Bars from "$design/Bars.svelte";
  import Table from "$design/Table.svelte";
  import { count, formatMicros } from "$lib/format/number";
  import type { AgentLoadView } from "$lib/ipc/bindings";

  import { byNode } from "./spread";

  type Props = {
    agents: readonly AgentLoadView[];
    nodeName: (id: string) => string;
    /** True if tasks are auctioned. */
    auctioned: boolean;
  };
  const { agents, nodeName, auctioned }: Props = $props();

  const credits = (thousandths: number | undefined) =>
    thousandths === undefined ? "–" : (thousandths / 1000).toFixed(3);
  const maxAssigned = $derived(Math.max(1, ...agents.map((agent) => agent.assigned)));
  const nodes = $derived(
    byNode(agents)
      .map(({ node, tasks, share }) => ({
        label: node === null ? "Not running" : nodeName(node),
        amount: count(tasks),
        share,
      }))
      .toSorted((a, b) => a.label.localeCompare(b.label)),
  );
</script>

<h3>By computer</h3>
<Bars rows={nodes} />
<h3>By agent</h3>
<Table dense label="Tasks by agent">
  <thead>
    <tr>
      <th scope="col">Agent</th>
      <th scope="col" class="roomy">Computer</th>
      <th scope="col" class="wide">Assigned</th>
      <th scope="col" class="number">Running</th>
      <th
        scope="col"
        class={["number", { roomy: auctioned }]}
        title="Recent time per task (peak EWMA)"
      >
        Latency
      </th>
      {#if auctioned}
        <th scope="col" class="number" title="Credits for the next task">Price</th>
      {/if}
      <th scope="col" class="number roomy">Done</th>
      <th scope="col" class="number roomy">Failed</th>
    </tr>
  </thead>
  <tbody>
    {#each agents as agent (agent.agent)}
      <tr>
        <th scope="row" title={agent.agent}>{agent.agent}</th>
        <td class="roomy">{agent.node === undefined ? "–" : nodeName(agent.node)}</td>
        <td>
          <span class="bar">
            <Bar share={(100 * agent.assigned) / maxAssigned} />
            <span class="number">{count(agent.assigned)}</span>
          </span>
        </td>
        <td class="number">{count(agent.in_flight)}{agent.overloaded ? " (full)" : ""}</td>
        <td class={["number", { roomy: auctioned }]}>
          {agent.latency_us === undefined ? "–" : formatMicros(agent.latency_us)}
        </td>
        {#if auctioned}<td class="number">{credits(agent.ask_thousandths)}</td>{/if}
        <td class="number roomy">{count(agent.done)}</td>
        <td class="number roomy">{count(agent.failed)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  h3 {
    padding-bottom: var(--space-2);
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  h3 ~ h3 {
    padding: var(--space-4) 0 0;
  }

  .wide {
    width: 32%;
  }

  .bar {
    display: grid;
    grid-template-columns: minmax(0, 5fr) minmax(var(--space-6), 1fr);
    gap: var(--space-2);
    align-items: center;
  }

  .bar .number {
    text-align: right;
  }
</style>
