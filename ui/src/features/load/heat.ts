// Painting of the heat map: a cell for each node and step, hatched where no sample exists.

import type { HeatRow, HeatView } from "$lib/ipc/bindings";

export type Colors = { ramp: readonly string[]; hatch: string; ground: string; frame: string };
export type Cell = { row: number; step: number };
export type Plan = {
  rows: readonly HeatRow[];
  /** Value at the upper end of the colour ramp. */
  steps: number;
  top: number;
  width: number;
  rowHeight: number;
  cell: Cell | null;
};

const HEAT_STOPS = 10;
/** Gap between rows, in pixels. */
const GAP = 2;
/** Spacing of the hatch lines, in pixels. */
const HATCH_SPACING = 5;

/** Reads the colours of the current theme. The ramp is that of the swatches in `legend`. */
export function colorsOf(element: Element, legend: Element): Colors {
  const style = getComputedStyle(element);
  return {
    ramp: Array.from(legend.children, (swatch) => getComputedStyle(swatch).backgroundColor),
    hatch: style.color,
    ground: style.backgroundColor,
    frame: style.outlineColor,
  };
}

/** Rows and steps that each key moves by. A move stops at the edge of the map. */
const MOVES: Readonly<Record<string, readonly [rows: number, steps: number]>> = {
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  Home: [0, -Infinity],
  End: [0, Infinity],
};

/** Returns the cell that a key moves to from `cell`; null for other keys. */
export function cellAfter(
  key: string,
  cell: Cell | null,
  { rows, steps }: Pick<Plan, "rows" | "steps">,
): Cell | null {
  const move = MOVES[key];
  if (move === undefined) return null;
  if (cell === null) return { row: 0, step: steps - 1 };
  return {
    row: Math.min(rows.length - 1, Math.max(0, cell.row + move[0])),
    step: Math.min(steps - 1, Math.max(0, cell.step + move[1])),
  };
}

/** Returns the cell of a node at a time; null if it is outside the map. */
export function cellAt(heat: HeatView, node: string | null, time: number | null): Cell | null {
  const row = heat.rows.findIndex((row) => row.node === node);
  const step = stepAt(heat, time);
  return row < 0 || step === null ? null : { row, step };
}

/** Returns the step that covers a time, or null. */
export function stepAt(
  { from, step_s, steps }: Pick<HeatView, "from" | "step_s" | "steps">,
  time: number | null,
): number | null {
  const step = time === null ? -1 : Math.floor((time - from) / (step_s * 1_000));
  return step < 0 || step >= steps ? null : step;
}

/** Returns the index of a value in the colour ramp. */
export function stopOf(value: number, top: number, stops = HEAT_STOPS): number {
  return Math.min(stops - 1, Math.max(0, Math.floor((value / top) * stops)));
}

export function paint(context: CanvasRenderingContext2D, colors: Colors, plan: Plan): void {
  const { rows, steps, top, width, rowHeight, cell } = plan;
  const cellWidth = width / Math.max(1, steps);
  context.fillStyle = colors.ground;
  context.fillRect(0, 0, width, rows.length * rowHeight);
  rows.forEach((row, rowIndex) => {
    const y = rowIndex * rowHeight;
    for (const [first, last] of gaps(row, steps)) {
      hatch(context, colors, {
        x: first * cellWidth,
        y,
        width: (last - first) * cellWidth,
        height: rowHeight,
      });
    }
    row.values.forEach((value, step) => {
      if (value === null) return;
      context.fillStyle = colors.ramp[stopOf(value, top)] ?? colors.hatch;
      // One pixel of overlap hides the seam between cells.
      context.fillRect(step * cellWidth, y, cellWidth + 1, rowHeight - GAP);
    });
  });
  if (cell === null) return;
  context.strokeStyle = colors.frame;
  context.lineWidth = 2;
  context.strokeRect(
    cell.step * cellWidth,
    cell.row * rowHeight,
    Math.max(4, cellWidth),
    rowHeight - GAP,
  );
}

/** Returns the ranges of steps without data, with exclusive ends. */
export function gaps(row: HeatRow, steps: number): [number, number][] {
  const ranges: [number, number][] = [];
  for (let step = 0; step < steps; step += 1) {
    if ((row.values[step] ?? null) !== null) continue;
    const last = ranges.at(-1);
    if (last?.[1] === step) last[1] = step + 1;
    else ranges.push([step, step + 1]);
  }
  return ranges;
}

type Box = { x: number; y: number; width: number; height: number };

function hatch(context: CanvasRenderingContext2D, colors: Colors, box: Box): void {
  context.save();
  context.beginPath();
  context.rect(box.x, box.y, box.width, box.height - GAP);
  context.clip();
  context.strokeStyle = colors.hatch;
  context.lineWidth = 1;
  context.beginPath();
  // All hatches share one grid, so that adjacent hatches line up.
  const start = Math.floor((box.x - box.height) / HATCH_SPACING) * HATCH_SPACING;
  for (let x = start; x < box.x + box.width; x += HATCH_SPACING) {
    context.moveTo(x, box.y + box.height);
    context.lineTo(x + box.height, box.y);
  }
  context.stroke();
  context.restore();
}
