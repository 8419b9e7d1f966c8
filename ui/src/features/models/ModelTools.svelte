<!-- @component Tools of all MCP servers, each server with a link to try them. -->
<script lang="ts">
  import { pluralize } from "$lib/format/number";
  import { groupBy } from "$lib/format/text";
  import type { ToolView } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = { tools: readonly ToolView[] };
  const { tools }: Props = $props();

  /** Maximum number of tools that are named for one server. The page of the server lists all. */
  const MAX_NAMED = 12;
</script>

{#each groupBy(tools, ({ agent }) => agent) as [agent, own] (agent)}
  <p>
    <a href={agentHref(agent, { tab: "try" })}>{agent}</a>
    <span class="quiet">{pluralize(own.length, "tool")}</span>
  </p>
  <ul aria-label="Tools of {agent}">
    {#each own.slice(0, MAX_NAMED) as { name, title, description } (name)}
      <li title={description}>{title ?? name}</li>
    {/each}
    {#if own.length > MAX_NAMED}<li class="quiet">{own.length - MAX_NAMED} more</li>{/if}
  </ul>
{/each}

<style>
  p {
    display: flex;
    justify-content: space-between;
  }

  a {
    font-weight: var(--weight-medium);
  }

  ul {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1);
    margin: var(--space-1) 0 var(--space-3);
  }

  li {
    padding: 0 var(--space-2);
    border-radius: var(--radius-round);
    background: var(--color-hover);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
