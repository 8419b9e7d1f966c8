<!-- @component Agents that ran on each node at a past time, rebuilt from events. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Properties from "$design/Properties.svelte";
  import { grouped, several } from "$lib/format/text";
  import type { AgentView, NodeView } from "$lib/ipc/bindings";
  import { Past } from "$lib/state/past.svelte";

  import { INSTANCE_KINDS, instancesOf } from "./instances";

  type Props = {
    at: number;
    agents: readonly AgentView[];
    nodes: readonly NodeView[];
    nodeName: (id: string) => string;
  };
  const { at, agents, nodes, nodeName }: Props = $props();

  /** Pages of a thousand events: a day of a busy cluster. */
  const PAGES = 8;

  const past = new Past(INSTANCE_KINDS);
  let ready = $state(false);

  $effect(() => {
    let current = true;
    ready = false;
    void past.load(at, PAGES).then(() => {
      if (current) ready = true;
    });
    return () => (current = false);
  });

  const places = $derived.by(() => {
    if (!ready || past.fault !== undefined) return [];
    // Untracked, because current metrics change each second and do not affect the past.
    const present = untrack(() => ({ agents, nodes }));
    const { instances } = instancesOf(past.events, present, at);
    const then = instances.filter(({ from, until }) => from <= at && (until ?? Infinity) > at);
    return [...grouped(then, ({ node }) => node)].map(([node, instances]) => ({
      node,
      names: instances.map(({ agent }) => agent),
    }));
  });
</script>

{#if past.fault}
  <p class="quiet">Older events are not available. {past.fault}</p>
{:else if past.cut}
  <p class="quiet">Too many events since then to tell where agents ran.</p>
{:else if ready}
  <Properties>
    {#each places as { node, names } (node)}
      <dt>{nodeName(node)}</dt>
      <dd title={names.join(", ")}>{several(names, "agent").join("")}</dd>
    {:else}
      <dt>Agents</dt>
      <dd>None ran.</dd>
    {/each}
  </Properties>
{/if}
