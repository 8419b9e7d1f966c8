// Geometry of the timeline in pixels: a lane for each node, a bar for each instance, an arrow for
// each move.

import type { NodeView } from "$lib/ipc/bindings";

import type { Absence } from "./absences";
import { type CordonPeriod, type Instance, packLane } from "./instances";

/** Rows of a lane: its share of all rows, and at least the minimum. Further instances are counted. */
const [TOTAL_ROWS, MIN_LANE_ROWS] = [90, 8];
/** Heights in pixels of the name of a lane, the space below a lane, and that between two bars. */
const [NAME_HEIGHT, FOOTER_HEIGHT, ROW_GAP] = [24, 2, 2];
/** Height in pixels that all lanes share. Rows become thinner as long as a name fits; then the chart scrolls. */
const CHART_HEIGHT = 300;
const [MIN_ROW_HEIGHT, MAX_ROW_HEIGHT] = [16, 18];
/** Minimum width of a bar. */
const MIN_BAR_WIDTH = 4;
/** Minimum horizontal distance between an end of an arrow and its control point, in pixels. */
const MIN_BEND = 10;

/** Time that the chart covers, and its width. */
export type Scale = { start: number; now: number; width: number };

/** Period in which a node was cordoned or unreachable. */
export type Shade = {
  node: string;
  from: number;
  until: number | null;
  label: string;
  /** True if the node was unreachable; false if it was cordoned. */
  away: boolean;
};

export type Bar = {
  instance: Instance;
  left: number;
  top: number;
  width: number;
  height: number;
  /** Distances of restarts from the left end. */
  restarts: readonly number[];
  /** True if the agent came from another node in the time shown. */
  arrived: boolean;
  /** Free width to the left of the bar, for a name that does not fit inside. */
  roomBefore: number;
};

export type Move = { id: string; path: string };

/** Returns the distance of the time `at` from the left edge, in pixels. */
export function leftOf(at: number, { start, now, width }: Scale): number {
  return (width * (Math.max(at, start) - start)) / (now - start);
}

/** Returns the left edge and width of a period that may be open-ended. */
export function stripOf(
  { from, until }: { from: number; until: number | null },
  scale: Scale,
): { left: number; width: number } {
  const left = leftOf(from, scale);
  const right = leftOf(Math.min(until ?? scale.now, scale.now), scale);
  return { left, width: Math.max(MIN_BAR_WIDTH, right - left) };
}

export function shadesOf(cordons: readonly CordonPeriod[], absences: readonly Absence[]): Shade[] {
  return [
    ...cordons.map(({ drain, ...period }) => ({
      ...period,
      away: false,
      label: drain ? "Emptied" : "Took no new agents",
    })),
    ...absences.map(({ isPartition, ...period }) => ({
      ...period,
      away: true,
      label: isPartition ? "Cut off" : "Offline",
    })),
  ];
}

export type ChartLane = {
  view: NodeView;
  shades: readonly Shade[];
  top: number;
  height: number;
  /** Number of instances that did not fit. */
  hidden: number;
  bars: readonly Bar[];
};

export function lanesOf(
  nodes: readonly NodeView[],
  { instances, shades }: { instances: readonly Instance[]; shades: readonly Shade[] },
  scale: Scale,
): ChartLane[] {
  const isShown = ({ until }: { until: number | null }): boolean =>
    (until ?? scale.now) >= scale.start;
  const maxRows = Math.max(MIN_LANE_ROWS, Math.floor(TOTAL_ROWS / nodes.length));
  const packedLanes = nodes.map((view) => {
    const laneInstances = instances.filter(
      (instance) => instance.node === view.id && isShown(instance),
    );
    return { view, ...packLane(view.id, laneInstances, scale.now, maxRows) };
  });
  const rowCount = packedLanes.reduce((sum, { rows }) => sum + rows, 0);
  const room = CHART_HEIGHT - nodes.length * (NAME_HEIGHT + FOOTER_HEIGHT);
  const fittingHeight = Math.floor(room / Math.max(1, rowCount));
  const rowHeight = Math.min(MAX_ROW_HEIGHT, Math.max(MIN_ROW_HEIGHT, fittingHeight));
  let top = 0;
  return packedLanes.map(({ view, bars, rows, hidden }) => {
    const rowEnds: number[] = [];
    const lane = {
      view,
      shades: shades.filter((shade) => shade.node === view.id && isShown(shade)),
      top,
      height: NAME_HEIGHT + rows * rowHeight + FOOTER_HEIGHT,
      hidden,
      bars: bars.map(({ instance, row }) => {
        const bar = barOf(
          instance,
          top + NAME_HEIGHT + row * rowHeight,
          rowHeight - ROW_GAP,
          scale,
        );
        const roomBefore = bar.left - (rowEnds[row] ?? 0);
        rowEnds[row] = bar.left + bar.width;
        return { ...bar, roomBefore };
      }),
    };
    top += lane.height;
    return lane;
  });
}

function barOf(
  instance: Instance,
  top: number,
  height: number,
  scale: Scale,
): Omit<Bar, "roomBefore"> {
  const strip = stripOf(instance, scale);
  const restarts = instance.restarts.filter((at) => at >= scale.start);
  return {
    instance,
    ...strip,
    top,
    height,
    restarts: restarts.map((at) => leftOf(at, scale) - strip.left),
    arrived: instance.cameFrom !== null && instance.from >= scale.start,
  };
}

/** Returns an arrow for each move whose source and target bars are both drawn. */
export function movesOf(bars: readonly Bar[], scale: Scale): Move[] {
  const endKey = (agent: string, node: string, at: number | null): string =>
    `${agent} ${node} ${at}`;
  const barsByEnd = new Map(
    bars.map((bar) => [endKey(bar.instance.agent, bar.instance.node, bar.instance.until), bar]),
  );
  return bars.flatMap(({ instance, left, top, height, arrived }) => {
    const from = instance.cameFrom;
    const source =
      from === null ? undefined : barsByEnd.get(endKey(instance.agent, from.node, from.at));
    if (!arrived || from === null || source === undefined) return [];
    const start = leftOf(from.at, scale);
    const [y0, y1] = [source.top + height / 2, top + height / 2];
    const bend = Math.max(MIN_BEND, Math.abs(left - start) / 2);
    const [x0, x1, x2, x3] = [start, start + bend, left - bend, left].map((x) => x.toFixed(1));
    return [{ id: instance.id, path: `M${x0} ${y0} C${x1} ${y0}, ${x2} ${y1}, ${x3} ${y1}` }];
  });
}
