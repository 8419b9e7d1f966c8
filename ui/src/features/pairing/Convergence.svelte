<!--
  @component
  Replication lag of each member by kind of data, and disagreements about reachability.
-->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { NODE_STATES, replicationStatus } from "$lib/format/node";
  import { count, pluralize } from "$lib/format/number";
  import { span } from "$lib/format/time";
  import type { Lag } from "$lib/state/replication.svelte";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = {
    nodes: readonly NodeView[];
    nodeName: (id: string) => string;
    lagOf: (node: string) => Lag;
  };
  const { nodes, nodeName, lagOf }: Props = $props();

  const otherNodes = $derived(nodes.filter((node) => !node.this));
  const inSyncCount = $derived(otherNodes.filter((node) => node.link?.converged === true).length);
  /** Time since the latest heartbeat of each connected member. */
  const silencesMs = $derived(
    otherNodes.flatMap(({ link }) => (link === null ? [] : [link.silence_ms])),
  );
  /** Nodes for which some member reports a different state than this node does. */
  const disputedNodes = $derived(nodes.filter((node) => node.seen_by.length > 0));

  function formatLag(ms: number): string {
    return ms < 1_000 ? `${count(ms)} ms` : span(ms);
  }
</script>

<p class="sum">
  {#if otherNodes.length === 0}
    No other members.
  {:else}
    In sync with {count(inSyncCount)} of {pluralize(otherNodes.length, "other member")}.
    {#if silencesMs.length > 0}The slowest last responded {formatLag(Math.max(...silencesMs))} ago.{/if}
  {/if}
</p>
{#if otherNodes.length > 0}
  <Table dense label="Sync">
    <thead>
      <tr>
        <th scope="col">Member</th>
        <th scope="col" title="Members, names, agents and their places">Cluster data</th>
        <th scope="col" class="spare" title="Settings, locks, tasks, sessions and auctions"
          >Decisions</th
        >
        <th scope="col" class="spare" title="Events of this computer">Events</th>
        <th scope="col" class="number">Last seen</th>
      </tr>
    </thead>
    <tbody>
      {#each otherNodes as node (node.id)}
        {@const replication = replicationStatus(node)}
        <tr>
          <th scope="row"><a class="clip" href={nodeHref(node.id)}>{node.name}</a></th>
          <td>
            {#if replication}<StatusMark {...replication} />{:else}<span class="quiet"
                >Not connected</span
              >{/if}
          </td>
          {#each [lagOf(node.id).entries, lagOf(node.id).events] as missingCount, kind (kind)}
            <td class="spare">
              {#if missingCount === null}
                <span class="quiet">–</span>
              {:else if missingCount === 0}
                <StatusMark tone="ok" label="Complete" />
              {:else}
                <StatusMark tone="moving" label="{count(missingCount)} behind" />
              {/if}
            </td>
          {/each}
          <td class="number"
            >{node.link === null ? "–" : `${formatLag(node.link.silence_ms)} ago`}</td
          >
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}
{#if disputedNodes.length > 0}
  <h3>Conflicting reports</h3>
  <ul>
    {#each disputedNodes as node (node.id)}
      <li>
        <a href={nodeHref(node.id)}>{node.name}</a>
        <span class="view">
          <StatusMark {...NODE_STATES[node.state]} /> <span class="quiet">by this computer</span>
        </span>
        {#each node.seen_by as view (view.node)}
          <span class="view">
            <StatusMark {...NODE_STATES[view.state]} />
            <span class="quiet">by <a href={nodeHref(view.node)}>{nodeName(view.node)}</a></span>
          </span>
        {/each}
      </li>
    {/each}
  </ul>
{/if}

<style>
  .sum {
    margin-bottom: var(--space-2);
  }

  h3 {
    margin: var(--space-3) 0 var(--space-1);
  }

  ul {
    display: grid;
    gap: var(--space-1);
    font-size: var(--text-small);
  }

  li,
  .view {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-2);
  }

  li {
    gap: 0 var(--space-4);
  }
</style>
