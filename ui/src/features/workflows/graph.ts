// Layout of a workflow as a graph: a column for each layer, and a line from each step to the steps
// that depend on it.

import type { StepView } from "$lib/ipc/bindings";

export type Place = { step: StepView; x: number; y: number };

export type Graph = {
  places: readonly Place[];
  /** SVG path of each dependency line. */
  lines: readonly string[];
  width: number;
  height: number;
};

/** Size of a step. */
export const BOX = { width: 112, height: 26 } as const;
const GAP = { width: 24, height: 10 } as const;

/** Lays out `steps`, which are ordered by layer. */
export function graphOf(steps: readonly StepView[]): Graph {
  const rowsPerLayer: number[] = [];
  const places = steps.map((step) => {
    const row = rowsPerLayer[step.layer] ?? 0;
    rowsPerLayer[step.layer] = row + 1;
    const x = step.layer * (BOX.width + GAP.width);
    return { step, x, y: row * (BOX.height + GAP.height) };
  });
  const byName = new Map(places.map((place) => [place.step.name, place]));
  const lines = places.flatMap(({ step, x, y }) =>
    step.needs.flatMap((need) => {
      const from = byName.get(need);
      if (from === undefined) return [];
      const [start, end] = [from.y + BOX.height / 2, y + BOX.height / 2];
      const [left, bend] = [from.x + BOX.width, GAP.width / 2];
      return `M${left} ${start}C${left + bend} ${start} ${x - bend} ${end} ${x} ${end}`;
    }),
  );
  return {
    places,
    lines,
    width: rowsPerLayer.length * (BOX.width + GAP.width) - GAP.width,
    height: Math.max(0, ...rowsPerLayer) * (BOX.height + GAP.height) - GAP.height,
  };
}
