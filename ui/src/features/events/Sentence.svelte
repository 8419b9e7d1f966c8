<!-- @component Sentence about an event, with links to the objects that it names. -->
<script lang="ts">
  import type { Part } from "$lib/format/fact";
  import { agentHref, nodeHref } from "$lib/state/route.svelte";

  type Props = { parts: readonly Part[]; nodeName: (id: string) => string; plain?: boolean };
  const { parts, nodeName, plain = false }: Props = $props();
</script>

{#each parts as part, i (i)}{#if typeof part === "string"}{part}{:else if plain}<strong
      >{"node" in part ? nodeName(part.node) : part.agent}</strong
    >{:else if "node" in part}<a href={nodeHref(part.node)}>{nodeName(part.node)}</a>{:else}<a
      href={agentHref(part.agent)}>{part.agent}</a
    >{/if}{/each}

<style>
  strong {
    font-weight: var(--weight-medium);
  }

  a {
    color: inherit;
    font-weight: var(--weight-medium);
    text-decoration: underline;
    text-decoration-color: var(--color-line-strong);
    text-underline-offset: var(--space-half);
  }

  a:hover {
    color: var(--color-link);
  }
</style>
