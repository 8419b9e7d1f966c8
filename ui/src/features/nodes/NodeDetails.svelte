<!-- @component Facts about a computer: addresses, system, role, and the reports of other members. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import Properties from "$design/Properties.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { fingerprint } from "$lib/format/id";
  import { NODE_STATES, osLabel, plainAddresses, replicationStatus, ROLES } from "$lib/format/node";
  import { ago, formatDateTime } from "$lib/format/time";
  import { WITNESSES } from "$lib/format/witness";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  type Props = { node: NodeView; now: number };
  const { node, now }: Props = $props();

  const replication = $derived(replicationStatus(node));
  const witness = $derived(
    node.this && cluster.status && !cluster.alone ? WITNESSES[cluster.status.witness] : null,
  );

  const HOSTING = {
    cluster: "Agents of all computers",
    confined: "Agents of other computers only if confined or in a container",
    own: "Only agents started there",
  } as const;
</script>

<Properties>
  <dt>Addresses</dt>
  <dd>
    {#each plainAddresses(node.addresses) as address (address)}
      <p>{address} <Copy text={address} what="the address {address}" /></p>
    {:else}
      Not known
    {/each}
  </dd>
  <dt>System</dt>
  <dd>{osLabel(node.os)} {node.arch}</dd>
  <dt>Covey</dt>
  <dd>
    {node.version}{#if node.started}, <span title={formatDateTime(node.started)}>
        started {ago(node.started, now)}
      </span>{/if}
  </dd>
  <dt>Role</dt>
  <dd>
    <a href={pageHref("computers", { view: "membership" })}>{ROLES[node.role].label}</a><br />
    <span class="quiet">{ROLES[node.role].can}</span>
  </dd>
  <dt>Key fingerprint</dt>
  <dd><code>{fingerprint(node.id)}</code></dd>
  {#if replication}
    <dt>Connection</dt>
    <dd><StatusMark {...replication} /><br /><span class="quiet">Direct and encrypted</span></dd>
  {/if}
  {#if witness}
    <dt>Reference point</dt>
    <dd>{witness.label}<br /><span class="quiet">{witness.meaning}</span></dd>
  {/if}
  {#each node.seen_by as view (view.node)}
    <dt>{cluster.nodeName(view.node)} reports</dt>
    <dd><StatusMark {...NODE_STATES[view.state]} /></dd>
  {/each}
  {#if !node.this}
    <dt>Hosting</dt>
    <dd>{HOSTING[node.programs]}</dd>
    <dt>Portable</dt>
    <dd>{node.portable ? (node.away ? "Yes, and away from home" : "Yes") : "No"}</dd>
    <dt>Labels</dt>
    <dd>
      {Object.entries(node.labels)
        .map(([key, value]) => `${key}=${value}`)
        .join(", ") || "None"}
    </dd>
  {/if}
</Properties>

<style>
  a {
    text-decoration: underline;
  }
</style>
