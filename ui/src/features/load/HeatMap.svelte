<!--
  @component
  Heat map of one metric: a row for each node, a cell for each step. Arrow keys move between cells,
  and a live region announces the value.
-->
<script lang="ts">
  import type { HeatView } from "$lib/ipc/bindings";
  import { scaleMax, formatMetric, metricDisplay } from "$lib/format/metric";
  import { formatDateTime, formatTime } from "$lib/format/time";

  import { type Cell, cellAfter, cellAt, colorsOf, paint } from "./heat";

  type Props = {
    heat: HeatView;
    /** Each change repaints the map. */
    theme: string;
    chosen: string | null;
    /** Selected time; null: now. */
    moment: number | null;
    onchoose: (node: string, moment: number | null) => void;
  };
  const { heat, theme, chosen, moment, onchoose }: Props = $props();

  const ROW_HEIGHT = 24;
  let canvas = $state<HTMLCanvasElement>();
  let legend = $state<HTMLElement>();
  let width = $state(0);
  /** Cell under the pointer or with the focus. */
  let pointedCell = $state<Cell | null>(null);
  /** Counts changes of the system's colours, to trigger a repaint. */
  let schemeChanges = $state(0);

  const unit = $derived(metricDisplay(heat.metric).unit);
  const top = $derived(
    scaleMax(
      unit,
      heat.rows.flatMap(({ values }) => values),
    ),
  );
  const height = $derived(heat.rows.length * ROW_HEIGHT);
  const until = $derived(heat.from + heat.steps * heat.step_s * 1_000);
  const timeOfStep = (step: number) => heat.from + step * heat.step_s * 1_000;
  const cell = $derived(pointedCell ?? cellAt(heat, chosen, moment));
  const description = $derived.by(() => {
    if (cell === null) return "";
    const row = heat.rows[cell.row];
    if (row === undefined) return "";
    const time = formatTime(timeOfStep(cell.step), until);
    return `${row.name}, ${time}: ${formatMetric(unit, row.values[cell.step])}`;
  });
  const stops = Array.from({ length: 10 }, (_, stop) => stop);

  $effect(() => {
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const recolour = () => (schemeChanges += 1);
    scheme.addEventListener("change", recolour);
    return () => {
      scheme.removeEventListener("change", recolour);
    };
  });

  $effect(() => {
    void theme;
    void schemeChanges;
    const context = canvas?.getContext("2d");
    if (!canvas || !legend || !context || width === 0) return;
    const pixelRatio = window.devicePixelRatio;
    canvas.width = Math.round(width * pixelRatio);
    canvas.height = Math.round(height * pixelRatio);
    context.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
    const { rows, steps } = heat;
    paint(context, colorsOf(canvas, legend), {
      rows,
      steps,
      top,
      width,
      rowHeight: ROW_HEIGHT,
      cell,
    });
  });

  function cellUnderPointer(event: PointerEvent): Cell {
    const box = event.currentTarget as HTMLElement;
    const { left, top: above } = box.getBoundingClientRect();
    const clampIndex = (value: number, length: number) => Math.min(length - 1, Math.max(0, value));
    return {
      row: clampIndex(Math.floor((event.clientY - above) / ROW_HEIGHT), heat.rows.length),
      step: clampIndex(Math.floor(((event.clientX - left) / width) * heat.steps), heat.steps),
    };
  }

  function onkeydown(event: KeyboardEvent) {
    const next = cellAfter(event.key, cell, heat);
    if (next === null) return;
    event.preventDefault();
    pointedCell = next;
  }

  function choose() {
    const row = heat.rows[cell?.row ?? -1];
    if (cell !== null && row !== undefined) onchoose(row.node, timeOfStep(cell.step));
  }
</script>

<figure>
  <div class="map" style:--local-row="{ROW_HEIGHT}px">
    <ul class="names">
      {#each heat.rows as row (row.node)}
        <li>
          <button
            class={{ chosen: row.node === chosen }}
            aria-pressed={row.node === chosen}
            title={row.answered ? row.name : `No response from ${row.name}`}
            onclick={() => {
              onchoose(row.node, null);
            }}
          >
            {row.name}
          </button>
        </li>
      {/each}
    </ul>
    <button
      class="cells"
      bind:clientWidth={width}
      aria-label="{metricDisplay(heat.metric).label} of {heat.rows
        .length} computers over time. Use the arrow keys to move between cells."
      {onkeydown}
      onpointermove={(event) => (pointedCell = cellUnderPointer(event))}
      onpointerleave={() => (pointedCell = null)}
      onblur={() => (pointedCell = null)}
      onclick={choose}
    >
      <canvas bind:this={canvas} style:height="{height}px"></canvas>
    </button>
    <div class="axis number">
      <span>{formatTime(heat.from, until)}</span>
      <span>{formatTime((heat.from + until) / 2, until)}</span>
      <span>{formatTime(until, until)}</span>
    </div>
  </div>
  <figcaption>
    <span class="description" role="status">{description}</span>
    <span class="legend quiet">
      <span class="swatch none"></span> No data
      <span class="number">{formatMetric(unit, 0)}</span>
      <span bind:this={legend} class="ramp" aria-hidden="true">
        {#each stops as stop (stop)}<span style:background="var(--color-heat-{stop})"></span>{/each}
      </span>
      <span class="number">{formatMetric(unit, top)}</span>
    </span>
    <span class="unseen">From {formatDateTime(heat.from)} to {formatDateTime(until)}.</span>
  </figcaption>
</figure>

<style>
  .map {
    display: grid;
    grid-template-columns: minmax(min-content, var(--size-label)) minmax(0, 1fr);
    gap: var(--space-1) var(--space-3);
  }

  .names button {
    display: block;
    width: 100%;
    height: var(--local-row);
    padding: 0 var(--space-1);
    overflow: hidden;
    border: 0;
    border-radius: var(--radius-small);
    background: none;
    color: var(--color-text-soft);
    font-size: var(--text-small);
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
    cursor: pointer;
  }

  .names button:hover {
    background: var(--color-hover);
  }

  .names .chosen {
    background: var(--color-selected);
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  .cells {
    display: block;
    width: 100%;
    min-width: 0;
    padding: 0;
    border: 0;
    background: none;
    cursor: crosshair;
  }

  canvas {
    display: block;
    width: 100%;
    background: var(--color-surface);
    color: var(--color-line-strong);
    outline-color: var(--color-focus);
  }

  .axis {
    display: flex;
    grid-column: 2;
    justify-content: space-between;
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  @media (width < 480px) {
    .map {
      grid-template-columns: minmax(0, 1fr) minmax(0, 2fr);
    }
  }

  figcaption {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-1) var(--space-4);
    min-height: var(--line-body);
    margin-top: var(--space-2);
    font-size: var(--text-small);
  }

  .legend {
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
  }

  .ramp {
    display: inline-flex;
    forced-color-adjust: none;
  }

  .ramp span,
  .swatch {
    display: inline-block;
    width: var(--space-3);
    height: var(--space-3);
  }

  .none {
    border: var(--border-thin) solid var(--color-line-strong);
    background: var(--color-hatch);
  }
</style>
