<!-- @component Names and descriptions of the tools of an MCP server. -->
<script lang="ts">
  import { readAgentTools } from "$lib/state/commands";

  type Props = {
    name: string;
    /** Number of tools; a change reads the list again. */
    count: number | undefined;
  };
  const { name, count }: Props = $props();

  let result = $state.raw<Awaited<ReturnType<typeof readAgentTools>>>();
  // Derived values compare by value, so the effect does not run with every update of the agent.
  const listKey = $derived(count);
  const server = $derived(name);

  $effect(() => {
    void listKey;
    let isCurrent = true;
    void readAgentTools(server).then((response) => {
      if (isCurrent) result = response;
    });
    return () => (isCurrent = false);
  });
</script>

{#if result?.ok && result.value.length > 0}
  <dl>
    {#each result.value as tool (tool.name)}
      <div>
        <dt class="clip">
          {tool.title ?? tool.name}{tool.needs_approval ? " (needs approval)" : ""}
        </dt>
        <dd class="quiet clip" title={tool.description}>{tool.description}</dd>
      </div>
    {/each}
  </dl>
{:else}
  <p class="quiet" role="status">
    {result === undefined
      ? "Loading…"
      : result.ok
        ? "The server has listed no tools."
        : result.text}
  </p>
{/if}

<style>
  dl {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, var(--size-chart)), 1fr));
    gap: var(--space-2) var(--space-6);
  }

  dt {
    font-weight: var(--weight-medium);
  }

  dd {
    font-size: var(--text-small);
  }
</style>
