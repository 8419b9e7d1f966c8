<!--
  @component
  Time chart: the mean as a line, and the maximum as a pale area. Missing samples leave a gap. All
  charts of a page share one cursor.
-->
<script lang="ts">
  import "uplot/dist/uPlot.min.css";

  import { untrack } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import uPlot from "uplot";

  import type { SeriesView } from "$lib/ipc/bindings";
  import { scaleMax, formatMetric, metricDisplay } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { appearance } from "$lib/state/appearance.svelte";
  import type { Interval } from "$lib/state/period";

  import { optionsOf, sizeOf } from "./chart";
  import { cursor } from "./cursor.svelte";
  import { stepAt } from "./heat";
  import { type ChartDetails, describePeak, formatOverall, nameOverall } from "./summary";

  type Props = {
    series: SeriesView;
    from: number;
    stepS: number;
    /** Selected time; null: now. */
    moment?: number | null;
    details?: ChartDetails;
    showsPeak?: boolean;
    /** Receives the time span that the user dragged over. */
    onzoom?: (interval: Interval) => void;
    /** Receives the time that the user clicked. */
    onpick?: ((time: number) => void) | undefined;
  };
  const {
    series,
    from,
    stepS,
    moment = null,
    details,
    showsPeak,
    onzoom,
    onpick,
  }: Props = $props();

  const schemes = [
    "prefers-color-scheme: dark",
    "prefers-contrast: more",
    "forced-colors: active",
  ].map((query) => new MediaQuery(query));
  let area = $state<HTMLElement>();
  let probe = $state<HTMLElement>();
  let width = $state(0);
  let plot = $state.raw<uPlot>();
  let marker = $state.raw<HTMLElement>();

  const unit = $derived(metricDisplay(series.metric).unit);
  const label = $derived(details?.label ?? metricDisplay(series.metric).label);
  const second = $derived(details?.second);
  const steps = $derived(series.mean.length);
  const timeOfStep = (step: number) => from + step * stepS * 1_000;
  const bounds = $derived({
    from,
    to: timeOfStep(steps),
    top: details?.top ?? scaleMax(unit, series.max),
  });
  const blank = $derived(series.mean.map(() => null));
  /** Layers in the order of drawing: each covers the lower part of the previous one. */
  const layers = $derived(details?.layers?.toReversed() ?? []);
  /** The shades as a text, so that new values alone do not create the plot again. */
  const shadesKey = $derived(JSON.stringify(layers.map(({ shade }) => shade)));
  const columns = $derived<uPlot.AlignedData>([
    series.mean.map((_, step) => timeOfStep(step + 0.5)),
    series.max,
    series.mean,
    ...layers.map(({ edge }) => edge),
    second?.series.mean ?? blank,
  ]);
  const marked = $derived(stepAt({ from, step_s: stepS, steps }, cursor.time ?? moment));
  const lines = $derived([{ label, series }, ...(second ? [second] : [])]);
  const hasWidth = $derived(width > 0);
  const canZoom = $derived(onzoom !== undefined);

  function describe({ label, series }: { label: string; series: SeriesView }): string {
    if (series.summary === null) return `${label}: no data`;
    const last = formatMetric(
      unit,
      series.mean.findLast((value) => value !== null),
    );
    const figures = `${label}: last ${last}, ${nameOverall(series)} ${formatOverall(series)}`;
    return [figures, describePeak(series, Date.now()) ?? []].flat().join(". ");
  }

  $effect(() => {
    void [appearance(), shadesKey, schemes.map((scheme) => scheme.current)];
    if (!area || !probe || !hasWidth) return;
    const onselect = canZoom ? (from: number, to: number) => onzoom?.({ from, to }) : null;
    const shades = untrack(() => layers.map(({ shade }) => shade));
    const look = { probe, unit, shades, onselect, bounds: () => untrack(() => bounds) };
    const parent = area;
    const created = untrack(() => new uPlot(optionsOf({ ...look, width }), columns, parent));
    const timeAt = ({ clientX }: MouseEvent) =>
      created.posToVal(clientX - created.over.getBoundingClientRect().left, "x");
    const leave = () => (cursor.time = null);
    created.over.addEventListener("pointermove", (event) => (cursor.time = timeAt(event)));
    created.over.addEventListener("pointerleave", leave);
    created.over.addEventListener("click", (event) => onpick?.(Math.round(timeAt(event))));
    const line = Object.assign(document.createElement("div"), { className: "marker" });
    created.over.append(line);
    plot = created;
    marker = line;
    return () => {
      if (created.over.matches(":hover")) leave();
      created.destroy();
    };
  });
  $effect(() => {
    void bounds;
    plot?.setData(columns);
  });
  $effect(() => plot?.setSize(sizeOf(width)));
  $effect(() => {
    if (!marker) return;
    marker.hidden = marked === null;
    marker.style.left = `${(((marked ?? 0) + 0.5) / steps) * 100}%`;
  });
</script>

<figure>
  <figcaption>
    {#each lines as line, index (index)}
      <span class="line">
        {#if second}<i class={{ second: index > 0 }}></i>{/if}
        {line.label}
        <strong class="number">
          {marked === null
            ? formatOverall(line.series)
            : formatMetric(unit, line.series.mean[marked])}
        </strong>
      </span>
    {/each}
    <span class="when number quiet">
      {marked === null ? nameOverall(series) : formatTime(timeOfStep(marked), Date.now())}
    </span>
  </figcaption>
  <div class="plot">
    <div
      class={["area", { zoomable: canZoom }]}
      role="img"
      aria-label={lines.map(describe).join(". ")}
      bind:this={area}
      bind:clientWidth={width}
    ></div>
    {#if series.summary === null}<p class="none quiet">No data in this time range</p>{/if}
    <span class="probe" bind:this={probe}></span>
  </div>
  {#if showsPeak}<p class="when quiet">{describePeak(series, Date.now())}</p>{/if}
</figure>

<style>
  figure {
    min-width: 0;
  }

  /* The time is left out where it does not fit beside the values. */
  figcaption {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--space-2);
    height: var(--line-body);
    overflow: hidden;
    font-size: var(--text-small);
    white-space: nowrap;
  }

  strong {
    font-weight: var(--weight-strong);
  }

  i {
    display: inline-block;
    width: var(--size-dot);
    border-top: var(--border-focus) solid var(--color-series-first);
    vertical-align: middle;
  }

  i.second {
    border-top: var(--border-focus) dashed var(--color-series-second);
  }

  .when {
    width: fit-content;
    margin-left: auto;
    font-size: var(--text-tiny);
  }

  .plot {
    position: relative;
  }

  .area {
    height: var(--size-plot);
    overflow: hidden;
  }

  .zoomable :global(.u-over) {
    cursor: crosshair;
  }

  .area :global(.u-select) {
    background: var(--color-accent);
    opacity: 0.2;
  }

  .area :global(.marker) {
    position: absolute;
    inset-block: 0;
    border-left: var(--border-thin) solid var(--color-text-quiet);
    pointer-events: none;
  }

  .probe {
    position: absolute;
    font-size: var(--text-tiny);
  }

  .none {
    position: absolute;
    inset: 0 0 var(--line-body);
    display: grid;
    place-items: center;
    font-size: var(--text-small);
  }
</style>
