<!-- @component Page of one computer: state, measures, agents, charts, details and actions. -->
<script lang="ts">
  import BackLink from "$design/BackLink.svelte";
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Empty from "$design/Empty.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import ComputerCharts from "$features/load/ComputerCharts.svelte";
  import Containers from "$features/load/Containers.svelte";
  import Reservations from "$features/market/Reservations.svelte";
  import Reserve from "$features/market/Reserve.svelte";
  import Draining from "$features/nodes/Draining.svelte";
  import Drill from "$features/nodes/Drill.svelte";
  import Links from "$features/nodes/Links.svelte";
  import NodeActions from "$features/nodes/NodeActions.svelte";
  import NodeDetails from "$features/nodes/NodeDetails.svelte";
  import NodeLoad from "$features/nodes/NodeLoad.svelte";
  import NodeLog from "$features/nodes/NodeLog.svelte";
  import RenameNode from "$features/nodes/RenameNode.svelte";
  import Retire from "$features/nodes/Retire.svelte";
  import WhatIf from "$features/nodes/WhatIf.svelte";
  import NamePerson from "$features/people/NamePerson.svelte";
  import { mentions } from "$lib/format/event";
  import { foldOf } from "$lib/format/fold";
  import { canWake, DISK_STATES, isReachable, NODE_STATES } from "$lib/format/node";
  import { formatDateTime, span } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { agentsOf, cluster } from "$lib/state/cluster.svelte";
  import { cordonNode, drainNode, stopNode, wakeNode } from "$lib/state/commands";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { followLinks, linksOf } from "$lib/state/links.svelte";
  import { manageFault } from "$lib/state/management";
  import { reservations } from "$lib/state/reservations.svelte";
  import { inspect, pageHref, takeIntent } from "$lib/state/route.svelte";
  import { agentMemoryOf, followUsage } from "$lib/state/usage.svelte";

  import ComputerAgents from "./ComputerAgents.svelte";
  import ComputerOptions from "./ComputerOptions.svelte";

  type Props = { id: string };
  const { id }: Props = $props();

  let dialog = $state<"log" | "rename" | "reserve">();
  /** Computer whose retirement is shown. The dialog outlives the membership. */
  let retiring = $state.raw<{ id: string; name: string; this: boolean }>();

  const node = $derived(cluster.nodeById.get(id));
  const nodeName = (id: string) => cluster.nodeName(id);
  const isFormer = $derived(
    cluster.status?.former_members?.some(([former]) => former === id) ?? false,
  );
  const hostedAgents = $derived(agentsOf(cluster.agents, id));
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
  const held = $derived(
    reservations.current.filter(
      ({ terms: { target } }) => "computer" in target && target.computer === id,
    ),
  );
  const links = $derived(linksOf(id)?.links ?? []);
  const recentEvents = $derived(
    cluster.recent.filter((event) => mentions(event).nodes.includes(id)).slice(0, 8),
  );

  $effect(followLinks);
  $effect(() => followUsage(id));
  $effect(() => {
    if (takeIntent("rename")) dialog = "rename";
  });
</script>

{#if node}
  <div class="page">
    <header>
      <div>
        <BackLink label="Computers" href={pageHref("computers")} />
        <h1>{node.name}</h1>
        <p class="state">
          <StatusMark {...NODE_STATES[node.state]} />
          <span class="quiet" title={formatDateTime(node.since)}>
            for {span(now() - node.since)}{node.this ? " · This computer" : ""}
          </span>
        </p>
      </div>
      <div class="buttons">
        <Button small reason={manageFault(id, "observer")} onclick={() => (dialog = "rename")}>
          Rename
        </Button>
        <div data-do="person">
          <NamePerson
            at={{ node: id }}
            used={node.name}
            person={node.person}
            reason={node.this ? null : adminReason()}
          />
        </div>
        {#if canWake(node.state)}
          <Button small reason={adminReason()} onclick={() => wakeNode(id, node.name)}>Wake</Button>
        {/if}
        <Button small reason={adminReason() ?? deviceReason()} onclick={() => (dialog = "reserve")}>
          Reserve…
        </Button>
        <Button small onclick={() => (dialog = "log")}>Log</Button>
        <NodeActions
          {node}
          {basis}
          reason={adminReason()}
          {nodeName}
          actions={{ cordon: cordonNode, drain: drainNode }}
        />
        <div class="buttons" data-do="retire">
          {#if node.this}
            <Confirm
              action="Stop Covey"
              sentence="Its agents move to other computers where they can. This window stops working until you start Covey again."
              onconfirm={stopNode}
            >
              Stop Covey…
            </Confirm>
          {/if}
          {#if !cluster.alone}
            <Button small aria-haspopup="dialog" onclick={() => (retiring = node)}>
              Retire {node.name}…
            </Button>
          {/if}
        </div>
      </div>
    </header>
    {#if isReachable(node.state) && node.disk !== "healthy"}
      <Section title="Disk" card>
        <StatusMark label={DISK_STATES[node.disk].label} tone={DISK_STATES[node.disk].tone} />
        <p class="quiet">{DISK_STATES[node.disk].now}</p>
      </Section>
    {/if}
    {#if held.length > 0}<Section title="Reserved" card><Reservations views={held} /></Section>{/if}
    {#if node.scheduling}
      <Section title="No new agents" card>
        <Draining scheduling={node.scheduling} now={now()} />
      </Section>
    {/if}
    {#if isReachable(node.state)}<NodeLoad {node} agentMib={agentMemoryOf(id)} />{/if}
    <div class="columns">
      <div class="column">
        <ComputerAgents node={id} />
        <Containers node={id} />
        {#if hostedAgents.length > 0 || node.drill}
          <Section title="If {node.name} were lost" card>
            <WhatIf node={id} {basis} {nodeName} />
            <Drill {node} reason={adminReason()} />
          </Section>
        {/if}
        <Section title="History" card><ComputerCharts node={id} /></Section>
        <Section title="Recent activity" card>
          <RecentEvents
            folds={recentEvents.map(foldOf)}
            now={now()}
            {nodeName}
            none="No recent activity."
          />
        </Section>
      </div>
      <div class="column">
        <Section title="Details" card><NodeDetails {node} now={now()} /></Section>
        {#if links.length > 0}
          <Section title="Links to the others" card><Links {links} {nodeName} /></Section>
        {/if}
        <ComputerOptions {node} />
      </div>
    </div>
  </div>
  {#if dialog === "log"}
    <NodeLog {node} reason={adminReason()} onclose={() => (dialog = undefined)} />
  {:else if dialog === "reserve"}
    <Reserve computer={id} onclose={() => (dialog = undefined)} />
  {:else if dialog === "rename"}
    <RenameNode node={id} name={node.name} onclose={() => (dialog = undefined)} />
  {/if}
{:else}
  <Empty
    title={isFormer ? `${nodeName(id)} is no longer in the cluster` : "Computer not found"}
    text={isFormer
      ? "You can find its history on the Activity page."
      : "It may have been removed from the cluster."}
  >
    <Button onclick={() => inspect(null)}>Back to computers</Button>
  </Empty>
{/if}

{#if retiring}
  <Retire
    node={retiring}
    onclose={() => {
      retiring = undefined;
      if (node === undefined) inspect(null);
    }}
  />
{/if}

<style>
  .page,
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .page {
    padding: var(--space-3) var(--space-page) var(--space-6);
  }

  header,
  .buttons,
  .state {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  header {
    align-items: end;
    justify-content: space-between;
  }

  h1 {
    margin: var(--space-1) 0;
    overflow-wrap: anywhere;
  }

  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) var(--size-inspector);
    align-items: start;
    gap: var(--space-3);
  }

  @media (width < 1000px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
