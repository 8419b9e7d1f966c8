<!--
  @component
  Time series with the mean as a line, and minimum and maximum as a band. Missing samples leave a
  gap.
-->
<script lang="ts">
  import type { SeriesView } from "$lib/ipc/bindings";
  import { scaleMax, formatMetric, metricDisplay } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";

  import { band, line } from "./chart";
  import { stepAt } from "./heat";

  type Props = {
    series: SeriesView;
    from: number;
    stepS: number;
    /** Selected time; null: now. */
    moment?: number | null;
  };
  const { series, from, stepS, moment = null }: Props = $props();

  const HEIGHT = 88;
  let width = $state(0);
  let pointerStep = $state<number | null>(null);

  const metric = $derived(metricDisplay(series.metric));
  const steps = $derived(series.mean.length);
  const top = $derived(scaleMax(metric.unit, series.max));
  const scale = $derived({ width, height: HEIGHT, top, steps });
  const hovered = $derived(pointerStep ?? stepAt({ from, step_s: stepS, steps }, moment));
  const last = $derived(series.mean.findLast((value) => value !== null));
  const shownValue = $derived(hovered === null ? last : series.mean[hovered]);
  const timeOfStep = (step: number) => from + step * stepS * 1_000;
  const empty = $derived(series.mean.every((value) => value === null));

  function onpointermove(event: PointerEvent) {
    const { left } = (event.currentTarget as Element).getBoundingClientRect();
    const step = Math.floor(((event.clientX - left) / Math.max(1, width)) * steps);
    pointerStep = Math.min(steps - 1, Math.max(0, step));
  }
</script>

<figure>
  <figcaption>
    <span>{metric.label}</span>
    <span class="number"
      >{formatMetric(metric.unit, shownValue)}{#if hovered !== null}
        <span class="quiet">
          at {formatTime(timeOfStep(hovered), timeOfStep(steps))}</span
        >{/if}</span
    >
  </figcaption>
  <div class="plot">
    <div class="scale number quiet" aria-hidden="true">
      <span>{formatMetric(metric.unit, top)}</span>
      <span>{formatMetric(metric.unit, 0)}</span>
    </div>
    <div class="area" bind:clientWidth={width}>
      <svg
        {width}
        height={HEIGHT}
        role="img"
        aria-label="{metric.label}: last {formatMetric(metric.unit, last)}"
        {onpointermove}
        onpointerleave={() => (pointerStep = null)}
      >
        <line class="grid" x1="0" x2={width} y1="0.5" y2="0.5" />
        <line class="grid" x1="0" x2={width} y1={HEIGHT / 2} y2={HEIGHT / 2} />
        <line class="grid" x1="0" x2={width} y1={HEIGHT - 0.5} y2={HEIGHT - 0.5} />
        <path class="band" d={band(series, scale)} />
        <path class="line" d={line(series.mean, scale)} />
        {#if hovered !== null}
          {@const x = ((hovered + 0.5) / steps) * width}
          <line class="cursor" x1={x} x2={x} y1="0" y2={HEIGHT} />
        {/if}
      </svg>
      {#if empty}<p class="none quiet">No data in this time range</p>{/if}
      <div class="axis number quiet" aria-hidden="true">
        <span>{formatTime(from, timeOfStep(steps))}</span>
        <span>{formatTime(timeOfStep(steps), timeOfStep(steps))}</span>
      </div>
    </div>
  </div>
</figure>

<style>
  figure {
    min-width: 0;
  }

  figcaption {
    display: flex;
    justify-content: space-between;
    gap: var(--space-2);
    margin-bottom: var(--space-1);
    font-size: var(--text-small);
  }

  .plot {
    display: grid;
    grid-template-columns: var(--size-scale) minmax(0, 1fr);
    gap: var(--space-2);
  }

  .scale {
    display: flex;
    flex-direction: column;
    justify-content: space-between;
    height: var(--size-plot);
    font-size: var(--text-tiny);
    line-height: 1;
    text-align: right;
    white-space: nowrap;
    direction: rtl;
  }

  .scale span {
    direction: ltr;
  }

  .area {
    position: relative;
  }

  svg {
    display: block;
  }

  .grid {
    stroke: var(--color-grid);
  }

  .band {
    fill: var(--color-accent);
    opacity: 0.18;
  }

  .line {
    fill: none;
    stroke: var(--color-accent);
    stroke-width: 1.5;
    stroke-linejoin: round;
  }

  .cursor {
    stroke: var(--color-line-control);
  }

  .none {
    position: absolute;
    inset: 0 0 var(--line-body);
    display: grid;
    place-items: center;
    font-size: var(--text-small);
  }

  .axis {
    display: flex;
    justify-content: space-between;
    font-size: var(--text-tiny);
  }
</style>
