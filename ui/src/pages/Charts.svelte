<!-- @component Load of nodes and agents over time. A part of the page Load. -->
<script lang="ts">
  import Help from "$design/Help.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Busiest from "$features/load/Busiest.svelte";
  import Chart from "$features/load/Chart.svelte";
  import { byLoad } from "$features/load/heat";
  import HeatMap from "$features/load/HeatMap.svelte";
  import HeatTable from "$features/load/HeatTable.svelte";
  import { subjectName } from "$lib/format/alert";
  import { HEAT_METRICS, METRICS, metricDisplay } from "$lib/format/metric";
  import { appearance } from "$lib/state/appearance.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import {
    load,
    type Span,
    SPANS,
    type Subject,
    type Average,
    AVERAGES,
  } from "$lib/state/load.svelte";
  import { route, setQuery } from "$lib/state/route.svelte";

  import Moment from "./Moment.svelte";

  const SPAN_LABELS = { "15m": "15 min", "1h": "1 h", "24h": "24 h" } as const;
  const AVERAGE_LABELS = { now: "Now", "10s": "10 s", "1m": "1 min", "5m": "5 min" } as const;

  const query = $derived(route().query);
  const metric = $derived(HEAT_METRICS.find((metric) => metric === query["metric"]) ?? "cpu");
  const span = $derived<Span>(
    Object.keys(SPANS).find((span): span is Span => span === query["span"]) ?? "15m",
  );
  const average = $derived<Average>(
    Object.keys(AVERAGES).find((average): average is Average => average === query["over"]) ?? "now",
  );
  const sortsByLoad = $derived(query["order"] === "load");
  const heat = $derived(
    load.heat && sortsByLoad ? { ...load.heat, rows: byLoad(load.heat.rows) } : load.heat,
  );
  const showsTable = $derived(query["view"] === "table");
  const ownId = $derived(cluster.nodes.find((node) => node.this)?.id ?? null);
  const node = $derived(query["node"] ?? (query["agent"] === undefined ? ownId : null));
  const agent = $derived(query["agent"] ?? null);
  const subject = $derived.by((): Subject | null => {
    if (agent !== null) return { agent };
    return node === null ? null : { node };
  });
  /** Time that the user selected in the heat map; null for the present. */
  const selectedTime = $derived(Number(query["at"] ?? 0) || null);
  const nodeName = (id: string) => cluster.nodeName(id);
  /** Subject of the loaded charts, which lags behind a new selection. */
  const chartSubject = $derived(load.series?.subject ?? subject);
  const title = $derived.by(() => {
    if (chartSubject === null) return "";
    return subjectName(chartSubject, nodeName);
  });
  /** Only series with samples get a chart. */
  const charts = $derived(
    (load.series?.series ?? []).filter(({ mean }) => mean.some((value) => value !== null)),
  );
  const emptyMetricLabels = $derived(
    (load.series?.series ?? [])
      .filter(({ mean }) => mean.every((value) => value === null))
      .map((series) => metricDisplay(series.metric).label),
  );

  $effect(() => load.start(() => ({ metric, span, subject, average })));

  const chooseNode = (id: string, selectedTime: number | null) => {
    setQuery({ node: id, agent: null, at: selectedTime === null ? null : String(selectedTime) });
  };
  const chooseAgent = (name: string) => {
    setQuery({ agent: name, node: null });
  };
</script>

<div class="tools">
  <label>
    <span class="unseen">Metric</span>
    <select
      value={metric}
      onchange={(event) => {
        setQuery({ metric: event.currentTarget.value });
      }}
    >
      {#each HEAT_METRICS as choice (choice)}
        <option value={choice}>{METRICS[choice].label}</option>
      {/each}
    </select>
  </label>
  <Segments
    label="Time range"
    options={Object.entries(SPAN_LABELS).map(([value, label]) => ({
      value: value as Span,
      label,
    }))}
    value={span}
    onchange={(value) => {
      setQuery({ span: value });
    }}
  />
  <Segments
    label="Order"
    options={[
      { value: "name", label: "By name" },
      { value: "load", label: "Highest first" },
    ]}
    value={sortsByLoad ? "load" : "name"}
    onchange={(value) => {
      setQuery({ order: value === "load" ? value : null });
    }}
  />
  <Segments
    label="View"
    options={[
      { value: "chart", label: "Chart" },
      { value: "table", label: "Table" },
    ]}
    value={showsTable ? "table" : "chart"}
    onchange={(value) => {
      setQuery({ view: value === "table" ? value : null });
    }}
  />
</div>

{#if heat && load.fault !== null}<p role="alert">{load.fault}</p>{/if}
<Section title="{metricDisplay(heat?.metric ?? metric).label} by node" card>
  {#snippet tools()}
    <Help about="the heat map">
      <p>
        A row is a node, and time goes to the right. The stronger the colour, the higher the value.
      </p>
      <p>Hatched parts have no data: the node was off, or did not answer.</p>
    </Help>
  {/snippet}
  {#if heat}
    <div class="room">
      {#if showsTable}
        <HeatTable {heat} chosen={node} onchoose={chooseNode} />
      {:else}
        <HeatMap
          {heat}
          theme={JSON.stringify(appearance())}
          chosen={node}
          moment={selectedTime}
          onchoose={chooseNode}
        />
      {/if}
    </div>
    {#if heat.rows.length === 1}
      <p class="quiet">Add a second node to compare.</p>
    {/if}
  {:else}
    <p class="quiet" role="status">{load.fault ?? "Loading…"}</p>
  {/if}
</Section>

{#if selectedTime !== null && heat}
  <Moment at={selectedTime} stepMs={heat.step_s * 1_000} onclose={() => setQuery({ at: null })} />
{/if}

{#if subject}
  <Section {title} card>
    {#if load.series}
      <div class="charts">
        {#each charts as series (metricDisplay(series.metric).label)}
          <Chart
            {series}
            from={load.series.from}
            stepS={load.series.step_s}
            moment={selectedTime}
          />
        {/each}
      </div>
      {#if emptyMetricLabels.length > 0}
        <p class="quiet">No data in this time range: {emptyMetricLabels.join(", ")}.</p>
      {/if}
    {:else}
      <p class="quiet" role="status">{load.fault === null ? "Loading…" : "No data."}</p>
    {/if}
  </Section>
{/if}

<Section title="Busiest agents" card>
  {#snippet tools()}
    <Segments
      label="Average over"
      options={Object.entries(AVERAGE_LABELS).map(([value, label]) => ({
        value: value as Average,
        label,
      }))}
      value={average}
      onchange={(value) => {
        setQuery({ over: value === "now" ? null : value });
      }}
    />
  {/snippet}
  {#if load.now}
    <Busiest rows={load.now} {nodeName} chosen={agent} onchoose={chooseAgent} />
  {:else}
    <p class="quiet" role="status">Loading…</p>
  {/if}
</Section>

<style>
  select {
    min-height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    color: var(--color-text);
  }

  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  /* Rows of a large cluster scroll. */
  .room {
    max-height: var(--size-tall);
    overflow: hidden auto;
  }

  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, var(--size-chart)), 1fr));
    gap: var(--space-4) var(--space-6);
  }

  p {
    margin-top: var(--space-2);
    font-size: var(--text-small);
  }
</style>
