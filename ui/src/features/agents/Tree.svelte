<!-- @component Supervision groups with their members, restarts and dependencies. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { AgentView, GroupStrategy } from "$lib/ipc/bindings";
  import { POLICIES, statusOf, STATUSES } from "$lib/format/agent";
  import { count, pluralize } from "$lib/format/number";
  import { agentHref } from "$lib/state/route.svelte";

  import { branchesOf } from "./tree";

  type Props = { agents: readonly AgentView[]; nodeName: (id: string) => string };
  const { agents, nodeName }: Props = $props();

  const STRATEGY_DESCRIPTIONS = {
    one_for_one: "each member restarts alone",
    one_for_all: "all members restart together",
    rest_for_one: "a failure also restarts members that started later",
  } as const satisfies Record<GroupStrategy, string>;

  const branches = $derived(branchesOf(agents));
  const unrelatedCount = $derived(
    agents.length - branches.reduce((sum, branch) => sum + branch.agents.length, 0),
  );
</script>

<div class="tree list-card">
  {#each branches as { group, strategy, agents } (group)}
    {const restarts = $derived(agents.reduce((sum, agent) => sum + agent.restarts, 0))}
    <details open>
      <summary>
        <strong>{group ?? "Dependencies without a group"}</strong>
        <span class="quiet">
          {pluralize(agents.length, "agent")}, {pluralize(restarts, "restart")}{group === null
            ? ""
            : `, ${STRATEGY_DESCRIPTIONS[strategy]}`}
        </span>
      </summary>
      <Table dense label={group ?? "Dependencies"}>
        <thead>
          <tr>
            <th scope="col">Name</th>
            <th scope="col">State</th>
            <th scope="col">Computer</th>
            <th scope="col" class="number">Restarts</th>
            <th scope="col" class="spare" title="When the agent restarts">Policy</th>
            <th scope="col" class="roomy">Starts after</th>
          </tr>
        </thead>
        <tbody>
          {#each agents as agent (agent.id)}
            <tr>
              <th scope="row"><a href={agentHref(agent.id)}>{agent.id}</a></th>
              <td><StatusMark {...STATUSES[statusOf(agent)]} /></td>
              <td>{agent.node === null ? "–" : nodeName(agent.node)}</td>
              <td class="number">{count(agent.restarts)}</td>
              <td class="spare">{POLICIES[agent.restart.policy]}</td>
              <td class="roomy">{agent.depends_on?.join(", ") ?? "–"}</td>
            </tr>
          {/each}
        </tbody>
      </Table>
    </details>
  {:else}
    <p class="quiet">
      No agent has a group or a dependency. You can set both when you add or edit an agent.
    </p>
  {/each}
  {#if branches.length > 0 && unrelatedCount > 0}
    <p class="quiet">{pluralize(unrelatedCount, "other agent")} without a group or a dependency.</p>
  {/if}
</div>

<style>
  .tree {
    display: grid;
    align-content: start;
    gap: var(--space-4);
    padding: var(--space-3) var(--space-4);
    overflow: auto;
  }

  summary {
    cursor: pointer;
  }

  summary .quiet {
    margin-left: var(--space-2);
  }
</style>
