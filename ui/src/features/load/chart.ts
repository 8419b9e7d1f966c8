// Options of uPlot for the time chart.

import type uPlot from "uplot";

import type { MetricUnit } from "$lib/ipc/bindings";
import { formatMetric } from "$lib/format/metric";
import { dayOfYear, minuteOfDay, timeOfDay } from "$lib/format/time";

import type { Shade } from "./shares";

type Values = readonly (number | null | undefined)[];

const HEIGHT = 112;
const SCALE_WIDTH = 60;
/** Pointer travel in pixels from which a press is a drag and not a click. */
const MIN_DRAG = 6;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Returns the steps whose neighbours have no data. A line alone would not show them. */
export function isolatedSteps(values: Values): number[] {
  const has = (step: number) => (values[step] ?? null) !== null;
  return [...values.keys()].filter((step) => has(step) && !has(step - 1) && !has(step + 1));
}

/** Formats a tick of the time axis, whose ticks are `increment` milliseconds apart. */
export function formatTick(time: number, increment: number): string {
  if (increment < MINUTE_MS) return timeOfDay(time);
  const isMidnight = time === new Date(time).setHours(0, 0, 0, 0);
  return increment >= DAY_MS || isMidnight ? dayOfYear(time) : minuteOfDay(time);
}

/** Returns the ticks of a scale. Half a byte, or half of a counted thing, gets no tick. */
export function ticksOf(unit: MetricUnit, top: number): number[] {
  const isWhole = unit === "count" || unit.startsWith("bytes");
  return isWhole && top % 2 === 1 ? [0, top] : [0, top / 2, top];
}

/** Returns a function that resolves a colour role in the current theme, since a canvas cannot. */
function paletteOf(probe: HTMLElement): (role: string, opacity?: number) => string {
  return (role, opacity = 1) => {
    probe.style.color = `var(--color-${role})`;
    const [red = 0, green = 0, blue = 0] = getComputedStyle(probe).color.match(/[\d.]+/g) ?? [];
    return `rgba(${red}, ${green}, ${blue}, ${opacity})`;
  };
}

/** Resolves a shade. A layer hides those behind it, so a pale one cannot be translucent. */
function opaqueColour(probe: HTMLElement, { role, strength }: Shade): string {
  const parts = `var(--color-${role}) ${100 * strength}%, var(--color-surface)`;
  probe.style.color = `color-mix(in srgb, ${parts})`;
  return getComputedStyle(probe).color;
}

type ChartLook = {
  /** Element without content, from which colours and the font are read. */
  probe: HTMLElement;
  width: number;
  unit: MetricUnit;
  /** Colours of the stacked layers, in the order of drawing. */
  shades: readonly Shade[];
  /** Returns the ends of the time axis, and the top of the scale. */
  bounds: () => { from: number; to: number; top: number };
  /** Receives a dragged time span; without it, dragging selects nothing. */
  onselect: ((from: number, to: number) => void) | null;
};

export const sizeOf = (width: number) => ({ width, height: HEIGHT });

/** Returns the options for the columns time, maximum, mean, the layers, and mean of the second series. */
export function optionsOf({
  probe,
  width,
  unit,
  shades,
  bounds,
  onselect,
}: ChartLook): uPlot.Options {
  const colour = paletteOf(probe);
  const { fontSize, fontFamily } = getComputedStyle(probe);
  const axis = {
    font: `${fontSize} ${fontFamily}`,
    stroke: colour("text-quiet"),
    ticks: { show: false },
  };
  const line = (role: string): uPlot.Series => ({
    stroke: colour(role),
    width: 1.5,
    points: {
      show: false,
      size: 4,
      fill: colour(role),
      filter: (plot, column) => isolatedSteps(Array.from(plot.data[column] ?? [])),
    },
  });
  const main = shades.length > 0 ? "status-idle" : "series-first";
  const area = (fill: string): uPlot.Series => ({ width: 0, fill, points: { show: false } });
  const select = (plot: uPlot) => {
    const { left, width } = plot.select;
    if (width < MIN_DRAG) return;
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    onselect?.(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
  };
  return {
    ...sizeOf(width),
    ms: 1,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: {
      x: false,
      y: false,
      points: { show: false },
      drag: { x: onselect !== null, y: false, setScale: false, dist: MIN_DRAG },
    },
    scales: {
      x: { range: () => [bounds().from, bounds().to] },
      y: { range: () => [0, bounds().top] },
    },
    axes: [
      {
        ...axis,
        size: 22,
        gap: 4,
        space: 56,
        grid: { show: false },
        values: (_plot, ticks, _axis, _space, increment) =>
          ticks.map((time) => formatTick(time, increment)),
      },
      {
        ...axis,
        size: SCALE_WIDTH,
        gap: 4,
        grid: { stroke: colour("grid"), width: 1 },
        splits: () => ticksOf(unit, bounds().top),
        values: (_plot, ticks) =>
          ticks.map((value) => formatMetric(unit, value).replace(/[.,]0 /, " ")),
      },
    ],
    series: [
      {},
      area(colour(main, 0.1)),
      { ...line(main), fill: colour(main, 0.14) },
      ...shades.map((shade) => area(opaqueColour(probe, shade))),
      { ...line("series-second"), dash: [5 * devicePixelRatio, 2 * devicePixelRatio] },
    ],
    hooks: { setSelect: [select] },
  };
}
