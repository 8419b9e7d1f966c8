<!-- @component Overview of an agent or of its replicas. A part of the page of an agent. -->
<script lang="ts">
  import type { ComponentProps } from "svelte";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import AgentData from "$features/agents/AgentData.svelte";
  import AgentLease from "$features/agents/AgentLease.svelte";
  import AgentsTable from "$features/agents/AgentsTable.svelte";
  import Explain from "$features/agents/Explain.svelte";
  import Figures from "$features/agents/Figures.svelte";
  import LastExit from "$features/agents/LastExit.svelte";
  import LatestLines from "$features/agents/LatestLines.svelte";
  import Methods from "$features/agents/Methods.svelte";
  import { type AgentGroup, isReplicaSet } from "$features/agents/rows";
  import StackServices from "$features/stacks/StackServices.svelte";
  import ToolList from "$features/agents/ToolList.svelte";
  import Uptime from "$features/agents/Uptime.svelte";
  import AgentCalls from "$features/calls/AgentCalls.svelte";
  import AgentLocks from "$features/calls/AgentLocks.svelte";
  import Images from "$features/stacks/Images.svelte";
  import Mounts from "$features/stacks/Mounts.svelte";
  import Networks from "$features/stacks/Networks.svelte";
  import { acceptsMessages, statusOf } from "$lib/format/agent";
  import { nextSentence } from "$lib/format/problem";
  import { AGENT_RANGES, type AgentRange } from "$lib/state/availability.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { inspect, setQuery } from "$lib/state/route.svelte";

  import AgentCharts from "./AgentCharts.svelte";

  type Props = {
    group: AgentGroup;
    /** True if the agent's data is a state, and not a folder. */
    hasState: boolean;
    strategy: ComponentProps<typeof Explain>["strategy"];
    nodeName: (id: string) => string;
  };
  const { group, hasState, strategy, nodeName }: Props = $props();

  const agent = $derived(group.agents[0]);
  /** Name of the agent; undefined for a set of replicas. */
  const singleName = $derived(isReplicaSet(group) ? undefined : group.id);
  const acceptsCalls = $derived(
    singleName !== undefined && acceptsMessages(agent.runtime) && statusOf(agent) === "running",
  );
  const problems = $derived(
    cluster.problems.filter(({ subject }) => "agent" in subject && subject.agent === agent.id),
  );
  let range = $state.raw<AgentRange>(AGENT_RANGES[0]);
</script>

<Figures {group} />
{#if singleName === undefined}
  <Section title="Copies" card>
    <div class="copies" style:--local-rows={group.agents.length + 1}>
      <AgentsTable
        label="Copies"
        problems={cluster.problems}
        groups={group.agents.map((copy): AgentGroup => ({ id: copy.id, agents: [copy] }))}
        {nodeName}
        onselect={inspect}
      />
    </div>
  </Section>
{:else}
  {#if agent.waiting.length > 0}
    <Section title="Not running" card><Explain {agent} {strategy} /></Section>
  {/if}
  <!-- A wait with choices is among the problems at the top of the page. -->
  {#if agent.wait?.remedies.length === 0}
    <Section title="Starting" card>
      <p>{agent.wait.reason} {nextSentence(agent.wait.next, now())}</p>
    </Section>
  {/if}
  {#if agent.last_exit !== null && statusOf(agent) !== "stopped"}
    <Section title="Last exit" card>
      <LastExit name={agent.id} exit={agent.last_exit} at={agent.last_exit_at} />
    </Section>
  {/if}
{/if}
{#if singleName !== undefined && agent.runtime.kind === "project" && !agent.runtime.standalone}
  {#key singleName}<StackServices name={singleName} project={agent.runtime} />{/key}
{/if}
{#if acceptsCalls}<Methods name={group.id} />{/if}
{#if agent.runtime.kind !== "project" && agent.runtime.kind !== "endpoint"}
  {const members = $derived(group.agents.map(({ id }) => id))}
  <AgentCalls name={group.id} {members} {nodeName} />
  <AgentLocks name={group.id} {members} {nodeName} />
{/if}
<Uptime {group} {range} onrange={(next) => (range = next)} />
{#if singleName !== undefined && agent.runtime.kind === "project"}
  {#key singleName}<Mounts name={singleName} />{/key}
{/if}
{#if agent.runtime.kind === "project"}
  <div class="cards">
    {#key group.id}<Images name={group.id} />{/key}
    <Networks project={agent.runtime} />
  </div>
{/if}
{#if agent.kind === "mcp"}
  <Section title="Tools" card>
    {#snippet tools()}
      <Button small onclick={() => setQuery({ tab: "try" })}>Try a tool</Button>
    {/snippet}
    <ToolList name={agent.replica_of ?? agent.id} count={agent.traffic?.tools} />
  </Section>
{/if}
{#if singleName !== undefined && agent.kind === "program" && statusOf(agent) === "running"}
  {#key singleName}<LatestLines name={singleName} />{/key}
{/if}
<AgentCharts {group} {range} {nodeName} />

{#if singleName !== undefined}
  <div class="cards">
    {#if agent.data}<AgentData
        copy={agent.data}
        isState={hasState}
        replication={agent.replication}
        {problems}
        now={now()}
        {nodeName}
      />{/if}
    <AgentLease name={singleName} now={now()} {nodeName} />
    {#if agent.waiting.length === 0}
      <Section title="Placement" card><Explain {agent} {strategy} /></Section>
    {/if}
  </div>
{/if}

<style>
  .cards {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-inspector)), 1fr));
    gap: var(--space-3);
  }

  /* All rows with their head, or as many as fit on a screen. */
  .copies {
    display: flex;
    flex-direction: column;
    height: calc(var(--local-rows) * var(--size-row));
    max-height: var(--size-tall);
  }
</style>
