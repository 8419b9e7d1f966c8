<!--
  @component
  Map of the computers, with the choice of metric and viewpoint. A part of the page Computers.
-->
<script lang="ts">
  import Minus from "@lucide/svelte/icons/minus";
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Segments from "$design/Segments.svelte";
  import ClusterMap from "$features/map/ClusterMap.svelte";
  import { type Fill, FILLS, formatFullValue } from "$features/map/fill";
  import { seenFrom, trafficOf } from "$features/map/viewpoint";
  import { isReachable } from "$lib/format/node";
  import { perform } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { followLinks, linksOf } from "$lib/state/links.svelte";
  import { go, inspect, route, setQuery } from "$lib/state/route.svelte";
  import { adjacentZoom, zoomOf } from "$lib/state/zoom";

  const FILL_OPTIONS = Object.entries(FILLS).map(([value, { label }]) => ({
    value: value as Fill,
    label,
  }));
  /** Number of computers above which the zoom buttons appear. */
  const MAX_NODES_WITHOUT_ZOOM = 10;

  const fill = $derived(
    FILL_OPTIONS.find(({ value }) => value === route().query["fill"])?.value ?? "cpu",
  );
  const zoom = $derived(zoomOf(route().query["zoom"]));
  const viewers = $derived(cluster.nodes.filter(({ state }) => isReachable(state)));
  /** Member from whose viewpoint the map is drawn; undefined for this node. */
  const viewer = $derived(viewers.find((node) => node.id === route().query["from"] && !node.this));
  const report = $derived(viewer && linksOf(viewer.id));
  const nodes = $derived(report ? seenFrom(cluster.nodes, report) : cluster.nodes);

  $effect(() => cluster.watchTraffic());
  $effect(() => (viewer === undefined ? undefined : followLinks()));

  const zoomLimitReason = (step: 1 | -1) =>
    adjacentZoom(zoom, step) === zoom ? "Already at the limit." : null;
</script>

<div class="tools">
  <Segments
    label="Fill of a computer"
    options={FILL_OPTIONS}
    value={fill}
    onchange={(fill) => setQuery({ fill })}
  />
  <span class="legend quiet"><i></i> Full: {formatFullValue(nodes, fill)}</span>
  {#if viewers.length > 1}
    <label>
      Seen from
      <select
        value={viewer?.id ?? ""}
        onchange={(event) => setQuery({ from: event.currentTarget.value })}
      >
        {#each viewers as node (node.id)}
          <option value={node.this ? "" : node.id}>
            {node.this ? "this computer" : node.name}
          </option>
        {/each}
      </select>
    </label>
    {#if viewer && !report}
      <span class="quiet" role="status">Waiting for {viewer.name}…</span>
    {/if}
  {/if}
  {#if cluster.nodes.length > MAX_NODES_WITHOUT_ZOOM || zoom > 1}
    <span class="zoom">
      <Button
        look="icon"
        small
        aria-label="Zoom out"
        reason={zoomLimitReason(1)}
        onclick={() => perform("view.farther")}><Minus aria-hidden="true" /></Button
      >
      <Button
        look="icon"
        small
        aria-label="Zoom in"
        reason={zoomLimitReason(-1)}
        onclick={() => perform("view.nearer")}><Plus aria-hidden="true" /></Button
      >
    </span>
  {/if}
</div>
<div class="map">
  <ClusterMap
    {nodes}
    agents={cluster.agents}
    traffic={report ? trafficOf(report) : cluster.traffic}
    {fill}
    {zoom}
    newest={cluster.events.at(-1)}
    onnode={inspect}
    onagent={(id) => go({ page: "agents", id })}
  />
</div>

<style>
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-4);
    font-size: var(--text-small);
  }

  label,
  .legend {
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
  }

  i {
    width: var(--space-3);
    height: var(--space-3);
    forced-color-adjust: none;
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-small);
    background: var(--color-map-fill);
  }

  select {
    min-height: var(--size-control);
    max-width: var(--size-card);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    color: var(--color-text);
  }

  .zoom {
    display: inline-flex;
    margin-left: auto;
  }

  .map {
    display: flex;
    flex-direction: column;
    height: calc(var(--size-tall) + 2 * var(--border-thin));
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
  }
</style>
