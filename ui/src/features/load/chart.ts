// SVG paths of a series. Each run of samples has its own path, so that gaps stay visible.

import type { SeriesView } from "$lib/ipc/bindings";

export type Scale = { width: number; height: number; top: number; steps: number };

type Run = { step: number; value: number }[];

/** Returns the runs of consecutive steps with data. */
export function runs(values: readonly (number | null)[]): Run[] {
  const result: Run[] = [];
  values.forEach((value, step) => {
    if (value === null) return;
    const last = result.at(-1);
    if (last?.at(-1)?.step === step - 1) last.push({ step, value });
    else result.push([{ step, value }]);
  });
  return result;
}

/** Returns the SVG path of the line through `values`. */
export function line(values: readonly (number | null)[], scale: Scale): string {
  // A single step is drawn one step wide, or it would be invisible.
  const path = (run: Run) => {
    const [first] = run;
    if (run.length === 1 && first) {
      return `M${left(first.step, scale)},${y(first.value, scale)}H${left(first.step + 1, scale)}`;
    }
    return `M${run.map(({ step, value }) => `${x(step, scale)},${y(value, scale)}`).join("L")}`;
  };
  return runs(values).map(path).join("");
}

/** Returns the SVG path of the area between the minimum and the maximum of a series. */
export function band({ min, max }: SeriesView, scale: Scale): string {
  const path = (run: Run) => {
    const upperPoints = run.map(({ step, value }) => `${x(step, scale)},${y(value, scale)}`);
    const lowerPoints = run.map(({ step }) => `${x(step, scale)},${y(min[step] ?? 0, scale)}`);
    return `M${[...upperPoints, ...lowerPoints.reverse()].join("L")}Z`;
  };
  return runs(max).map(path).join("");
}

const x = (step: number, { width, steps }: Scale) => (((step + 0.5) / steps) * width).toFixed(1);
const left = (step: number, { width, steps }: Scale) => ((step / steps) * width).toFixed(1);
const y = (value: number, { height, top }: Scale) =>
  (height - 1 - (Math.min(value, top) / top) * (height - 2)).toFixed(1);
