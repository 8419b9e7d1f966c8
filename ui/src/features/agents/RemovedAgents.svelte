<!-- @component Agents that were removed within the last minute, with links to their events. -->
<script lang="ts">
  import { count } from "$lib/format/number";
  import { pageHref } from "$lib/state/route.svelte";

  import type { RemovedAgent } from "./removed";

  type Props = { agents: readonly RemovedAgent[] };
  const { agents }: Props = $props();

  /** Number of names that fit into one line. */
  const MAX_SHOWN = 6;
</script>

{#if agents.length > 0}
  <p>
    Just removed:
    {#each agents.slice(0, MAX_SHOWN) as { name, failure }, index (name)}
      {index > 0 ? ", " : ""}<a href={pageHref("activity", { q: name })}>{name}</a>{failure === ""
        ? ""
        : ` (${failure})`}
    {/each}
    {#if agents.length > MAX_SHOWN}and {count(agents.length - MAX_SHOWN)} more{/if}
  </p>
{/if}

<style>
  p {
    flex: none;
    padding: var(--space-2) var(--space-page);
    border-top: var(--border-thin) solid var(--color-line);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  a {
    text-decoration: underline;
  }
</style>
