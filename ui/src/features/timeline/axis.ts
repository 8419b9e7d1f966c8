// Time axis: ticks and their labels.

import { dayOfYear, minuteOfDay } from "$lib/format/time";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
/** Intervals between ticks: whole fractions of an hour, a day or a year. */
const STEPS = [
  ...[1, 2, 3, 5, 10, 15, 30].map((minutes) => minutes * MINUTE),
  ...[1, 2, 3, 6, 12].map((hours) => hours * HOUR),
  ...[1, 2, 7, 14, 28, 91, 365].map((days) => days * DAY),
];

/** Returns the offset of local time from UTC, in milliseconds. */
const utcOffsetAt = (at: number): number => -new Date(at).getTimezoneOffset() * MINUTE;

export type Axis = { marks: number[]; step: number };

/**
 * Returns the ticks of an axis of `width` pixels, at least `minGap` pixels apart, on round local
 * times.
 */
export function axisOf(
  [from, until]: readonly [number, number],
  { width, minGap }: { width: number; minGap: number },
  utcOffset = utcOffsetAt(until),
): Axis {
  const maxTicks = Math.max(1, Math.floor(width / minGap));
  const step = STEPS.find((step) => (until - from) / step <= maxTicks) ?? 365 * DAY;
  const firstTick = Math.ceil((from + utcOffset) / step) * step - utcOffset;
  const count = Math.max(0, Math.floor((until - firstTick) / step) + 1);
  return { marks: Array.from({ length: count }, (_, i) => firstTick + i * step), step };
}

/** Formats a tick as the time of day, or as the date at midnight and for steps of whole days. */
export function tickLabel(at: number, step: number, utcOffset = utcOffsetAt(at)): string {
  return step >= DAY || (at + utcOffset) % DAY === 0 ? dayOfYear(at) : minuteOfDay(at);
}
