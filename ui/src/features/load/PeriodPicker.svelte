<!-- @component Choice of the period of charts, with buttons that do what dragging in a chart does. -->
<script lang="ts">
  import ChevronLeft from "@lucide/svelte/icons/chevron-left";
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import ZoomIn from "@lucide/svelte/icons/zoom-in";
  import ZoomOut from "@lucide/svelte/icons/zoom-out";

  import Button from "$design/Button.svelte";
  import Segments from "$design/Segments.svelte";
  import type { LoadView } from "$lib/ipc/bindings";
  import { dayOfYear, minuteOfDay } from "$lib/format/time";
  import { intervalOf, limited, type Period, RANGES } from "$lib/state/period";

  type Props = {
    period: Period;
    /** Loaded data, whose time span is stated. */
    view: LoadView | undefined;
    onchange: (period: Period) => void;
  };
  const { period, view, onchange }: Props = $props();

  /** Moves of the two ends of the period, as shares of its length. */
  const MOVES = [
    { label: "Earlier", icon: ChevronLeft, from: -0.5, to: -0.5 },
    { label: "Later", icon: ChevronRight, from: 0.5, to: 0.5 },
    { label: "Zoom in", icon: ZoomIn, from: 0.25, to: -0.25 },
    { label: "Zoom out", icon: ZoomOut, from: -0.5, to: 0.5 },
  ];

  const spanText = $derived.by(() => {
    if (view === undefined) return "";
    const to = Math.min(Date.now(), view.from + view.steps * view.step_s * 1_000);
    const endDay = dayOfYear(to) === dayOfYear(view.from) ? "" : `${dayOfYear(to)} `;
    return `${dayOfYear(view.from)} ${minuteOfDay(view.from)} to ${endDay}${minuteOfDay(to)}`;
  });

  function move(shares: { from: number; to: number }) {
    const now = Date.now();
    const { from, to } = intervalOf(period, now);
    const length = to - from;
    const moved = { from: from + shares.from * length, to: to + shares.to * length };
    onchange({ ...period, zoom: limited(moved, now) });
  }
</script>

<div class="picker">
  <Segments
    label="Time range"
    options={RANGES}
    value={period.zoom === null ? period.range : "zoom"}
    onchange={(range) => range !== "zoom" && onchange({ range, zoom: null })}
  />
  <div class="moves">
    {#each MOVES as { label, icon: Icon, ...shares } (label)}
      <Button look="icon" aria-label={label} title={label} onclick={() => move(shares)}>
        <Icon size={16} aria-hidden="true" />
      </Button>
    {/each}
  </div>
  <span class="number quiet">{spanText}</span>
  {#if period.zoom !== null}
    <Button small onclick={() => onchange({ ...period, zoom: null })}>Reset zoom</Button>
  {/if}
</div>

<style>
  .picker,
  .moves {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
  }

  .picker {
    gap: var(--space-2);
  }
</style>
