<!-- @component Placement of agents over time, as a timeline or as a table. A part of the page Activity. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Help from "$design/Help.svelte";
  import Segments from "$design/Segments.svelte";
  import Placement from "$features/timeline/Placement.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { TIME_RANGES, timeRangeOf } from "$lib/state/range";
  import { go, route, setQuery } from "$lib/state/route.svelte";

  type Props = {
    /** Substring that the names of the shown agents contain. */
    text: string;
    /** Id of the node to show; empty for all nodes. */
    node: string;
    /** Chart above the lanes, which receives the start and the end of their time axis. */
    overview: Snippet<[number, number]>;
  };
  const { text, node, overview }: Props = $props();

  const VIEWS = [
    { value: "timeline", label: "Timeline", hint: "Placement over time" },
    { value: "table", label: "Table", hint: "Timeline as a table" },
  ] as const;

  const view = $derived(route().query["view"] === "table" ? "table" : "timeline");
  const range = $derived(timeRangeOf(route().query["range"]));
</script>

<header>
  <h2>Placement</h2>
  <Help about="the timeline">
    <p>
      Each row is a computer, and each bar is an agent that ran there. Now is at the right edge.
    </p>
    <p>A notch marks a restart. A diamond marks an agent that arrived from another computer.</p>
  </Help>
  <Segments
    label="Time range"
    options={TIME_RANGES}
    value={range.value}
    onchange={(range) => setQuery({ range })}
  />
  <Segments
    label="View"
    options={VIEWS}
    value={view}
    onchange={(view) => setQuery({ view: view === "table" ? view : null })}
  />
</header>
<div class={["body", view]}>
  <Placement
    agents={cluster.agents}
    nodes={node === "" ? cluster.nodes : cluster.nodes.filter((member) => member.id === node)}
    now={now()}
    {range}
    asTable={view === "table"}
    {text}
    {overview}
    nodeName={(id) => cluster.nodeName(id)}
    onselect={(id) => go({ page: "agents", id })}
  />
</div>

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    padding: 0 var(--space-4);
  }

  .body {
    display: flex;
    flex-direction: column;
    min-height: 0;
  }

  .table {
    height: var(--size-chart);
  }

  h2 {
    margin-right: auto;
  }
</style>
