<!-- @component Agents that ran on each node at a past time, rebuilt from events. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Properties from "$design/Properties.svelte";
  import { groupBy, listOrCount } from "$lib/format/text";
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

  /** Maximum number of pages of 1,000 events to load. They cover a day of a busy cluster. */
  const MAX_PAGES = 8;

  const past = new Past(INSTANCE_KINDS);
  let ready = $state(false);

  $effect(() => {
    let isCurrent = true;
    ready = false;
    void past.load(at, MAX_PAGES).then(() => {
      if (isCurrent) ready = true;
    });
    return () => (isCurrent = false);
  });

  const placements = $derived.by(() => {
    if (!ready || past.fault !== undefined) return [];
    // Untracked, because current metrics change each second and do not affect the past.
    const present = untrack(() => ({ agents, nodes }));
    const { instances } = instancesOf(past.events, present, at);
    const runningInstances = instances.filter(
      ({ from, until }) => from <= at && (until ?? Infinity) > at,
    );
    return [...groupBy(runningInstances, ({ node }) => node)].map(([node, instances]) => ({
      node,
      names: instances.map(({ agent }) => agent),
    }));
  });
</script>

{#if past.fault}
  <p class="quiet">Older events are not available. {past.fault}</p>
{:else if past.isTruncated}
  <p class="quiet">Too many events since then to tell where agents ran.</p>
{:else if ready}
  <Properties>
    {#each placements as { node, names } (node)}
      <dt>{nodeName(node)}</dt>
      <dd title={names.join(", ")}>{listOrCount(names, "agent").join("")}</dd>
    {:else}
      <dt>Agents</dt>
      <dd>None ran.</dd>
    {/each}
  </Properties>
{/if}
