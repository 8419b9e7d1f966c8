<!-- @component Callers and callees of an agent or of its replicas. Empty before the first call. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import Section from "$design/Section.svelte";
  import { followCalls } from "$lib/state/calls.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import CallTable from "./CallTable.svelte";
  import { findingsOf } from "./findings";
  import Gaps from "./Gaps.svelte";
  import { sourceId } from "./stats";

  type Props = {
    name: string;
    /** Names of the replicas, or only `name`. */
    members: readonly string[];
    nodeName: (id: string) => string;
  };
  const { name, members, nodeName }: Props = $props();

  const TONES = { failing: "bad", slow: "warn", waiting: "idle" } as const;

  const calls = followCalls(() => name);
  const graph = $derived(calls.value);
  const isOwn = (agent: string) => agent === name || members.includes(agent);
  const sides = $derived([
    { label: "Called by", end: "from", edges: graph?.edges.filter(({ to }) => isOwn(to)) },
    {
      label: "Calls to",
      end: "to",
      edges: graph?.edges.filter(({ from }) => isOwn(sourceId(from))),
    },
  ] as const);
</script>

{#if graph && graph.edges.length > 0}
  <Section title="Calls" card>
    {#snippet tools()}
      <a href={pageHref("agents", { view: "map", focus: members.join() })}>Show on the map</a>
    {/snippet}
    {#if calls.fault}
      <Note tone="warn">{calls.fault}</Note>
    {:else}
      {#each findingsOf(graph).filter(({ agent }) => isOwn(agent)) as finding, index (index)}
        <Note tone={TONES[finding.kind]}>{finding.agent} {finding.sentence}</Note>
      {/each}
      <div class="sides">
        {#each sides as { label, end, edges } (end)}
          {#if edges?.length}
            <div>
              <h3>{label}</h3>
              <CallTable {label} {edges} ends={members.length > 1 ? "both" : end} {nodeName} />
            </div>
          {/if}
        {/each}
      </div>
      <Gaps {graph} {nodeName} />
    {/if}
  </Section>
{/if}

<style>
  .sides {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-inspector)), 1fr));
    gap: var(--space-3) var(--space-8);
    margin-top: var(--space-2);
  }

  h3 {
    font-weight: var(--weight-medium);
  }
</style>
