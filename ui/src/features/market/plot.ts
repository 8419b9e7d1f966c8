// Geometry of a plot of credits over time, in SVG units.

export const WIDTH = 380;
export const HEIGHT = 120;
/** Minimum distance between two axis labels, as a fraction of the height. */
const APART = 0.1;

/** Free space above the data, as a fraction of the height. */
const HEADROOM = 0.08;

/** Returns the y coordinate of `credits` in a plot whose maximum is `most`. */
export function level(credits: number, most: number): number {
  return HEIGHT * (1 - (1 - HEADROOM) * (credits / most));
}

/** Returns the amounts to label on the axis, descending, without overlaps. */
export function numbered(amounts: readonly number[], most: number): readonly number[] {
  const apart = HEIGHT * APART;
  return [...new Set([...amounts, 0])].reduce<number[]>((kept, amount) => {
    const free = kept.every((other) => Math.abs(level(other, most) - level(amount, most)) >= apart);
    return free ? [...kept, amount] : kept;
  }, []);
}

/** Returns the step line of a balance. The last value extends to the right edge. */
export function balanceSteps(
  lines: readonly { at: number; balance: number }[],
  most: number,
): string {
  const from = lines[0]?.at ?? 0;
  const lasts = Math.max(1, (lines.at(-1)?.at ?? 0) - from);
  const steps = lines.map(({ at, balance }, i) => {
    const [x, y] = [(WIDTH * Math.max(0, at - from)) / lasts, level(balance, most)];
    return i === 0 ? `M0 ${y}` : `H${x}V${y}`;
  });
  return `${steps.join("")}H${WIDTH}`;
}
