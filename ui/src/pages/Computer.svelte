<!--
  @component
  Details of one computer, or the planned moves of a rebalance. A part of the page Computers.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import NodeActions from "$features/nodes/NodeActions.svelte";
  import NodeInspector from "$features/nodes/NodeInspector.svelte";
  import NodeLog from "$features/nodes/NodeLog.svelte";
  import Rebalance from "$features/rebalance/Rebalance.svelte";
  import { mentions } from "$lib/format/event";
  import { foldOf } from "$lib/format/fold";
  import { canWake } from "$lib/format/node";
  import { operatorReason, perform } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { agentsOf, cluster } from "$lib/state/cluster.svelte";
  import { cordonNode, drainNode, wakeNode } from "$lib/state/commands";
  import { followLinks, linksOf } from "$lib/state/links.svelte";
  import { rebalance, startRebalance, steerRebalance } from "$lib/state/rebalance.svelte";
  import { go, inspect, setQuery } from "$lib/state/route.svelte";
  import { agentMemoryOf, followUsage } from "$lib/state/usage.svelte";

  type Props = {
    /** Id of the computer to show; null shows the rebalance panel. */
    id: string | null;
  };
  const { id }: Props = $props();

  const node = $derived(id === null ? undefined : cluster.nodeById.get(id));
  const nodeName = (id: string) => cluster.nodeName(id);
  /** Node whose log is open. */
  let logNode = $state.raw<{ id: string; name: string }>();
  const hostedAgents = $derived(node === undefined ? [] : agentsOf(cluster.agents, node.id));
  /**
   * Fingerprint that reloads the previews. It changes with the agents of the node and their
   * eligible targets, but not with each metric sample.
   */
  const basis = $derived(
    [
      ...hostedAgents.map((agent) => agent.id),
      ...cluster.nodes.map(
        (member) => `${member.id} ${member.state} ${member.scheduling !== undefined}`,
      ),
    ].join(),
  );
  const measured = $derived({
    agentMib: id === null ? undefined : agentMemoryOf(id),
    links: id === null ? undefined : linksOf(id)?.links,
  });
  const recentEvents = $derived(
    id === null
      ? []
      : cluster.recent.filter((event) => mentions(event).nodes.includes(id)).slice(0, 8),
  );

  $effect(() => (id === null ? undefined : followLinks()));
  $effect(() => (id === null ? undefined : followUsage(id)));
</script>

{#if id === null}
  <Rebalance
    plan={rebalance.plan}
    fault={rebalance.fault}
    nodes={cluster.nodes}
    now={now()}
    reason={operatorReason()}
    {nodeName}
    actions={{
      start: startRebalance,
      steer: steerRebalance,
      read: () => rebalance.read(),
    }}
    onclose={() => setQuery({ show: null })}
  />
{:else if node}
  <NodeInspector
    {node}
    agents={hostedAgents}
    {measured}
    {basis}
    now={now()}
    {nodeName}
    onclose={() => inspect(null)}
  >
    {#snippet actions()}
      <div class="actions">
        <Button small onclick={() => go({ page: "agents", query: { node: node.id } })}>
          Show agents
        </Button>
        {#if node.this}
          <Button small onclick={() => perform("node.rename")}>Rename</Button>
        {/if}
        <Button small onclick={() => go({ page: "computers", query: { view: "membership" } })}>
          Membership
        </Button>
        <Button small onclick={() => (logNode = node)}>Log</Button>
        {#if canWake(node.state)}
          <Button small reason={operatorReason()} onclick={() => wakeNode(node.id, node.name)}>
            Wake
          </Button>
        {/if}
        {#key node.id}
          <NodeActions
            {node}
            {basis}
            reason={operatorReason()}
            {nodeName}
            actions={{ cordon: cordonNode, drain: drainNode }}
          />
        {/key}
      </div>
    {/snippet}
    {#snippet events()}
      <RecentEvents
        folds={recentEvents.map(foldOf)}
        now={now()}
        {nodeName}
        none="No recent activity."
      />
    {/snippet}
  </NodeInspector>
{:else}
  <Empty title="Computer not found" text="It may have been removed from the cluster.">
    <Button onclick={() => inspect(null)}>Back to computers</Button>
  </Empty>
{/if}

{#if logNode}
  <NodeLog node={logNode} reason={operatorReason()} onclose={() => (logNode = undefined)} />
{/if}

<style>
  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-top: var(--space-2);
  }
</style>
