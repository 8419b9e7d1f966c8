<!-- @component One member: status, resources, addresses and agents. -->
<script lang="ts">
  import Lock from "@lucide/svelte/icons/lock";
  import type { Snippet } from "svelte";

  import Breakable from "$design/Breakable.svelte";
  import Copy from "$design/Copy.svelte";
  import Properties from "$design/Properties.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentView, MemberLink, NodeView } from "$lib/ipc/bindings";
  import { statusOf, STATUSES } from "$lib/format/agent";
  import { shortId } from "$lib/format/id";
  import {
    DISK_STATES,
    isReachable,
    NODE_STATES,
    osLabel,
    replicationStatus,
    ROLES,
  } from "$lib/format/node";
  import { pluralize, percent, formatMicros } from "$lib/format/number";
  import { ago, formatDateTime, span } from "$lib/format/time";
  import { WITNESSES } from "$lib/format/witness";
  import { cluster } from "$lib/state/cluster.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  import Draining from "./Draining.svelte";
  import Links from "./Links.svelte";
  import NodeLoad from "./NodeLoad.svelte";
  import WhatIf from "./WhatIf.svelte";

  type Props = {
    node: NodeView;
    agents: readonly AgentView[];
    /** Memory of the node's agents in MiB, and the links that the node measured, once known. */
    measured: { agentMib: number | undefined; links: readonly MemberLink[] | undefined };
    /** Each change of this text reloads the failover preview. */
    basis: string;
    now: number;
    nodeName: (id: string) => string;
    onclose: () => void;
    events: Snippet;
    actions: Snippet;
  };
  const { node, agents, measured, basis, now, nodeName, onclose, events, actions }: Props =
    $props();

  const reachable = $derived(isReachable(node.state));
  const replication = $derived(replicationStatus(node));
  const witness = $derived(
    cluster.status && cluster.status.nodes_known > 1 ? WITNESSES[cluster.status.witness] : null,
  );
  const labels = $derived(Object.entries(node.labels));
  /** Maximum number of agents shown. The page Agents lists all. */
  const MAX_SHOWN_AGENTS = 24;
</script>

<Inspector title={node.name} kind={node.this ? "This computer" : "Computer"} {onclose}>
  {#snippet head()}
    <p class="state">
      <StatusMark {...NODE_STATES[node.state]} />
      <span class="quiet" title={formatDateTime(node.since)}>for {span(now - node.since)}</span>
    </p>
    {@render actions()}
  {/snippet}

  {#if reachable && node.disk !== "healthy"}
    <Section title="Disk">
      <StatusMark label={DISK_STATES[node.disk].label} tone={DISK_STATES[node.disk].tone} />
      <p class="quiet">{DISK_STATES[node.disk].now}</p>
    </Section>
  {/if}

  {#if node.scheduling}
    <Section title="No new agents">
      <Draining scheduling={node.scheduling} {now} />
    </Section>
  {/if}

  <Section title="Load">
    {#if reachable}
      <NodeLoad {node} agentMib={measured.agentMib} />
    {:else}
      <p class="quiet">No data for {span(now - node.since)}.</p>
    {/if}
  </Section>

  <Section title="Connection">
    {#if node.this}
      <p class="quiet">This panel is connected to this node.</p>
      {#if witness}
        <Properties>
          <dt>Witness</dt>
          <dd>{witness.label}<br /><span class="quiet">{witness.meaning}</span></dd>
        </Properties>
      {/if}
    {:else if node.link}
      <Properties>
        <dt>Round trip</dt>
        <dd class="number">
          {formatMicros(node.link.rtt_us)}, 95 % within {formatMicros(node.link.rtt_p95_us)}
        </dd>
        <dt>Late replies</dt>
        <dd class="number">{percent(node.link.late_percent)}</dd>
        <dt>Last seen</dt>
        <dd class="number">{node.link.silence_ms} ms ago</dd>
        <dt>Sync</dt>
        <dd>
          {#if replication}<StatusMark {...replication} />{/if}
        </dd>
        <dt>Encryption</dt>
        <dd
          title="Each computer proves its key with every connection. No connection is unencrypted."
        >
          <span class="lock"><Lock aria-hidden="true" /></span>
          ChaCha20-Poly1305 (Noise XX), over direct TCP
        </dd>
      </Properties>
    {:else}
      <p class="quiet">Not connected.</p>
    {/if}
    {#if measured.links && measured.links.length > 0}
      <Links links={measured.links} {nodeName} />
    {/if}
    {#if node.seen_by.length > 0}
      <p class="views">
        This node reports <StatusMark {...NODE_STATES[node.state]} /> Others differ:
      </p>
      <Properties>
        {#each node.seen_by as view (view.node)}
          <dt>{nodeName(view.node)} reports</dt>
          <dd><StatusMark {...NODE_STATES[view.state]} /></dd>
        {/each}
      </Properties>
    {/if}
  </Section>

  <Section title="Agents">
    {#if agents.length === 0}
      <p class="quiet">No agents.</p>
    {:else}
      <ul class="agents">
        {#each agents.slice(0, MAX_SHOWN_AGENTS) as agent (agent.id)}
          <li>
            <StatusMark {...STATUSES[statusOf(agent)]} bare />
            <a class="clip" href={agentHref(agent.id)}>{agent.id}</a>
          </li>
        {/each}
      </ul>
      {#if agents.length > MAX_SHOWN_AGENTS}
        <p class="quiet">and {pluralize(agents.length - MAX_SHOWN_AGENTS, "more", "more")}</p>
      {/if}
    {/if}
  </Section>

  {#if agents.length > 0}
    <Section title="Failover preview">
      <WhatIf node={node.id} {basis} {nodeName} />
    </Section>
  {/if}

  <Section title="Details">
    <Properties>
      <dt>Role</dt>
      <dd>{ROLES[node.role].label}<br /><span class="quiet">{ROLES[node.role].can}</span></dd>
      <dt>Hosting</dt>
      <dd>
        {node.programs === "cluster"
          ? "Accepts agents from other computers"
          : "Only agents started there"}
      </dd>
      {#if node.portable}
        <dt>Portable</dt>
        <dd>{node.away ? "Away from home" : "Last choice for agents of others"}</dd>
      {/if}
      <dt>Labels</dt>
      <dd>
        {#each labels as [key, value] (key)}<code>{key}={value}</code>
        {:else}–{/each}
      </dd>
      <dt>System</dt>
      <dd>{osLabel(node.os)} {node.arch}</dd>
      <dt>Covey</dt>
      <dd>
        {node.version}{#if node.started}, <span title={formatDateTime(node.started)}
            >started {ago(node.started, now)}</span
          >{/if}
      </dd>
      <dt>Addresses</dt>
      <dd>
        {#each node.addresses as address (address)}<code class="line"
            ><Breakable text={address} /></code
          >{:else}–{/each}
      </dd>
      <dt>Key</dt>
      <dd>
        <code>{shortId(node.id)}…</code>
        <Copy text={node.id} what="the key of {node.name}" />
      </dd>
    </Properties>
  </Section>

  <Section title="Recent activity">{@render events()}</Section>
</Inspector>

<style>
  .state {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  .views {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-2);
    margin-top: var(--space-2);
  }

  .agents {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: var(--space-1) var(--space-4);
  }

  .agents li {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    min-width: 0;
  }

  .line {
    display: block;
  }

  .lock :global(svg) {
    width: var(--size-dot);
    height: var(--size-dot);
  }
</style>
