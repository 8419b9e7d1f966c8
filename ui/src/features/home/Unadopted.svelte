<!-- @component Line about the stacks and containers that run on a computer without Covey. -->
<script lang="ts">
  import { count } from "$lib/format/number";
  import { adminReason } from "$lib/state/actions";
  import { containersOf, followContainers } from "$lib/state/containers.svelte";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { node: string; onadopt: () => void };
  const { node, onadopt }: Props = $props();

  const MAX_NAMES = 4;

  const running = $derived(containersOf(node).groups.filter((group) => group.running > 0));
  const names = $derived(running.slice(0, MAX_NAMES).map(({ name }) => name));
  const hidden = $derived(running.length - names.length);
  const canAdopt = $derived(adminReason() === null && running.some((group) => group.is_stack));

  $effect(() => followContainers());
</script>

{#if running.length > 0}
  <p class="quiet">
    Not run by Covey:
    <a href={nodeHref(node)}>{names.join(", ")}{hidden > 0 ? ` and ${count(hidden)} more` : ""}</a>
    {#if canAdopt}<button type="button" onclick={onadopt}>Choose stacks to adopt</button>{/if}
  </p>
{/if}

<style>
  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  a {
    margin-right: var(--space-2);
    color: inherit;
    text-decoration: underline;
  }

  button {
    min-height: var(--size-control-small);
    color: var(--color-link);
  }

  button:hover {
    text-decoration: underline;
  }
</style>
