<!-- @component Live map of calls, narrowed by the filters of the page or by a chosen card. -->
<script lang="ts">
  import { tick, untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import type { CallGraph } from "$lib/ipc/bindings";
  import { agentHref, route, setQuery } from "$lib/state/route.svelte";

  import CallTable from "./CallTable.svelte";
  import { type Card, fold, MAX_CARDS } from "./cards";
  import Drawing from "./Drawing.svelte";
  import { findingsOf, isTrouble } from "./findings";
  import Gaps from "./Gaps.svelte";
  import { OUTSIDERS, sourceId } from "./stats";
  import Summary from "./Summary.svelte";

  type Props = {
    graph: CallGraph;
    /** Agents that match the filters; undefined without a filter. */
    matches: readonly string[] | undefined;
    nodeName: (id: string) => string;
  };
  const { graph, matches, nodeName }: Props = $props();

  /** Agents that were slow or failing. They keep their cards, so that a rare error moves nothing. */
  let troubled = $state.raw<ReadonlySet<string>>(new Set());
  let frame = $state<HTMLElement>();

  const findings = $derived(findingsOf(graph));
  const focus = $derived(route().query["focus"]?.split(","));
  const chosen = $derived(focus ?? matches);
  const edges = $derived.by(() => {
    if (chosen === undefined) return graph.edges;
    const names = new Set(chosen);
    return graph.edges.filter(({ from, to }) => names.has(sourceId(from)) || names.has(to));
  });
  const { cards, flows } = $derived.by(() => {
    const unfolded = chosen !== undefined && chosen.length <= MAX_CARDS ? chosen : [];
    return fold(edges, graph.agents, new Set([...troubled, ...unfolded]));
  });

  $effect.pre(() => {
    const names = findings.filter(isTrouble).map(({ agent }) => agent);
    troubled = new Set([...untrack(() => troubled), ...names]);
  });

  const isSelected = ({ members }: Card) => members.join() === focus?.join();

  function setFocus(names: readonly string[]) {
    setQuery({ focus: names.join() });
    void tick().then(() => {
      // The pressed button may have gone, and the keyboard's focus with it.
      if (!frame?.contains(document.activeElement)) frame?.focus({ preventScroll: true });
      frame?.scrollIntoView({ block: "nearest" });
    });
  }
</script>

<section class="list-card" aria-label="Calls" tabindex="-1" bind:this={frame}>
  <Summary {graph} />

  {#if focus}
    {const [first = ""] = $derived(focus)}
    <div class="focus">
      <span role="status">
        Calls from and to {focus.length > 1
          ? `${focus.length} agents`
          : (OUTSIDERS.get(first) ?? first)}
      </span>
      {#if focus.length > 1}
        <select
          aria-label="Agent of the group"
          onchange={(event) => setFocus([event.currentTarget.value])}
        >
          <option value="" disabled selected>Choose one…</option>
          {#each focus as name, index (index)}<option>{name}</option>{/each}
        </select>
      {:else if !OUTSIDERS.has(first)}
        <a href={agentHref(first)}>Open {first}</a>
      {/if}
      <Button small onclick={() => setFocus([])}>Show everything</Button>
    </div>
  {/if}

  <div class="ground">
    {#if flows.length === 0}
      <Empty title="No calls" text="An agent appears here once it makes or receives a call." />
    {:else}
      <Drawing
        {cards}
        {flows}
        {findings}
        {isSelected}
        {nodeName}
        onselect={(card) => setFocus(isSelected(card) ? [] : card.members)}
      />
    {/if}
  </div>

  <footer class="quiet">
    <span>Arrows point from the caller. Choose a card to see only its calls.</span>
    <span><i class="own"></i>Own time</span>
    <span><i class="wait"></i>Waiting for agents or locks</span>
    <Gaps {graph} {nodeName} />
  </footer>
</section>

{#if edges.length > 0}
  <div class="list-card table">
    <CallTable label="Calls on the map" {edges} ends="both" {nodeName} />
  </div>
{/if}

<style>
  .ground {
    padding: var(--space-4);
    border-block: var(--border-thin) solid var(--color-line);
    background: radial-gradient(var(--color-grid) var(--border-thin), transparent 0) 0 0 /
      var(--space-5) var(--space-5);
  }

  .focus,
  footer {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-4);
    padding: var(--space-2) var(--space-4);
  }

  .focus {
    background: var(--color-selected);
  }

  :is(.focus, footer) > :first-child {
    margin-right: auto;
  }

  select {
    height: var(--size-control-small);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-surface);
  }

  footer {
    font-size: var(--text-small);
  }

  i {
    display: inline-block;
    width: var(--space-5);
    height: var(--size-meter);
    margin-right: var(--space-2);
    vertical-align: middle;
  }

  .own {
    background: var(--color-accent);
  }

  .wait {
    background: var(--color-line-strong);
  }

  .table {
    padding: var(--space-2) var(--space-4) var(--space-3);
  }
</style>
