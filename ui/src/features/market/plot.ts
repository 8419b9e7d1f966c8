// Geometry of a plot of credits over time, in SVG units.

export const WIDTH = 380;
export const HEIGHT = 120;
/** Minimum distance between two axis labels, as a fraction of the height. */
const MIN_LABEL_DISTANCE = 0.1;

/** Free space above the data, as a fraction of the height. */
const HEADROOM = 0.08;

/** Returns the y coordinate of `credits` in a plot whose maximum is `most`. */
export function level(credits: number, max: number): number {
  return HEIGHT * (1 - (1 - HEADROOM) * (credits / max));
}

/**
 * Returns the amounts to label on the axis. An amount whose label would overlap an earlier one is
 * left out.
 */
export function axisLabels(amounts: readonly number[], max: number): readonly number[] {
  const minDistance = HEIGHT * MIN_LABEL_DISTANCE;
  return [...new Set([...amounts, 0])].reduce<number[]>((labels, amount) => {
    const hasRoom = labels.every(
      (label) => Math.abs(level(label, max) - level(amount, max)) >= minDistance,
    );
    return hasRoom ? [...labels, amount] : labels;
  }, []);
}

/** Returns the step line of a balance. The last value extends to the right edge. */
export function balanceSteps(
  lines: readonly { at: number; balance: number }[],
  max: number,
): string {
  const from = lines[0]?.at ?? 0;
  const duration = Math.max(1, (lines.at(-1)?.at ?? 0) - from);
  const steps = lines.map(({ at, balance }, i) => {
    const [x, y] = [(WIDTH * Math.max(0, at - from)) / duration, level(balance, max)];
    return i === 0 ? `M0 ${y}` : `H${x}V${y}`;
  });
  return `${steps.join("")}H${WIDTH}`;
}
