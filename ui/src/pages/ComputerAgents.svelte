<!-- @component Agents that run on a computer, and those that it would take over. A part of its page. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import KindIcon from "$features/agents/KindIcon.svelte";
  import { keyFigure, kindOf, STATUSES, statusOf } from "$lib/format/agent";
  import { count } from "$lib/format/number";
  import { now } from "$lib/state/clock.svelte";
  import { agentsOf, cluster } from "$lib/state/cluster.svelte";
  import { agentHref, pageHref } from "$lib/state/route.svelte";

  type Props = { node: string };
  const { node }: Props = $props();

  /** Maximum number of agents in each list. The page Agents lists all. */
  const MAX_SHOWN = 24;

  const hosted = $derived(agentsOf(cluster.agents, node));
  const standby = $derived(
    cluster.agents.filter(({ takeover }) => takeover?.node === node).map((agent) => ({ ...agent })),
  );
</script>

<Section title="Runs here" card>
  {#snippet tools()}
    {#if hosted.length > 0}
      <a href={pageHref("agents", { node })}>Open in Agents ({count(hosted.length)})</a>
    {/if}
  {/snippet}
  <ul>
    {#each hosted.slice(0, MAX_SHOWN) as agent (agent.id)}
      <li>
        <KindIcon kind={kindOf(agent)} size={16} />
        <a class="clip" href={agentHref(agent.id)}>{agent.id}</a>
        <span class="quiet clip">{agent.health_note ?? keyFigure(agent, now())}</span>
        {#if agent.health === "unhealthy"}
          <StatusMark tone="bad" label="Unhealthy" bare />
        {:else}
          <StatusMark {...STATUSES[statusOf(agent)]} bare />
        {/if}
      </li>
    {/each}
  </ul>
  {#if hosted.length === 0}<p class="quiet">No agent runs on this computer.</p>{/if}
</Section>
{#if standby.length > 0}
  <Section title="Ready to take over" card>
    <ul>
      {#each standby.slice(0, MAX_SHOWN) as { id, kind, runtime, node: host, takeover, replication } (id)}
        <li class="standby">
          <KindIcon kind={kindOf({ kind, runtime })} size={16} />
          <a class="clip" href={agentHref(id)}>{id}</a>
          <span class="quiet clip">
            {#if replication?.state === "in_sync"}
              in sync
            {:else if takeover?.has_copy}
              has a copy
            {:else if host !== null}
              from {cluster.nodeName(host)}
            {/if}
          </span>
        </li>
      {/each}
    </ul>
    {#if standby.length > MAX_SHOWN}
      <p class="quiet">and {count(standby.length - MAX_SHOWN)} more</p>
    {/if}
  </Section>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, var(--size-pop)), 1fr));
    gap: var(--space-2);
  }

  li {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    min-height: var(--size-row);
    padding: 0 var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  li a {
    margin-right: auto;
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  .standby {
    border-color: var(--color-line-strong);
    border-style: dashed;
    background: none;
  }
</style>
