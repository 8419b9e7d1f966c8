<!--
  @component Sentence composed by the node, with links to the nodes, agents and other objects that
  it names.
-->
<script lang="ts">
  import type { Sentence, SentencePart } from "$lib/ipc/bindings";
  import { partText } from "$lib/format/sentence";
  import { formatRoute } from "$lib/state/address";
  import { personName } from "$lib/state/people";
  import { agentHref, nodeHref } from "$lib/state/route.svelte";

  type Props = { parts: Sentence; nodeName: (id: string) => string; plain?: boolean };
  const { parts, nodeName, plain = false }: Props = $props();

  /** Amount of time, such as `36 s`. Splitting at it puts each amount at an odd index. */
  const DURATION = /(\d+ (?:ms|s|min|h|d)\b)/u;

  function hrefOf(part: SentencePart): string | undefined {
    if (typeof part === "string" || "time" in part) return undefined;
    if ("node" in part) return nodeHref(part.node);
    if ("person" in part) return nodeHref(part.person.node);
    if ("agent" in part) return agentHref(part.agent);
    if ("session" in part) return formatRoute({ page: "sessions", id: String(part.session) });
    if ("auction" in part) return formatRoute({ page: "auctions", id: String(part.auction) });
    return `#/jobs?schedule=${encodeURIComponent(part.schedule)}`;
  }
</script>

{#snippet words(text: string)}
  {#each text.split(DURATION) as piece, i (i)}
    {#if i % 2 === 1}<span>{piece}</span>{:else}{piece}{/if}
  {/each}
{/snippet}

{#each parts as part, i (i)}
  {const text = $derived(partText(part, i, nodeName, personName))}
  {const href = $derived(hrefOf(part))}
  {#if href === undefined}{@render words(text)}{:else if plain}<strong>{text}</strong>{:else}<a
      {href}
    >
      {text}
    </a>{/if}
{/each}

<style>
  span {
    white-space: nowrap;
  }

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
