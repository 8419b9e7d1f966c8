// Periods of the charts of load: named ranges, and the span that the user zoomed to.

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

export const RANGES = [
  { value: "15m", label: "15 min", ms: 15 * MINUTE_MS },
  { value: "1h", label: "1 h", ms: HOUR_MS },
  { value: "night", label: "Last night", hint: "From 22:00 to 07:00", ms: null },
  { value: "24h", label: "24 h", ms: DAY_MS },
  { value: "7d", label: "7 days", ms: 7 * DAY_MS },
  { value: "30d", label: "30 days", ms: 30 * DAY_MS },
] as const;

/** Time span in milliseconds since the Unix epoch. */
export type Interval = { from: number; to: number };
export type Period = { range: (typeof RANGES)[number]["value"]; zoom: Interval | null };

export const DEFAULT_PERIOD: Period = { range: "15m", zoom: null };
const MIN_ZOOM_MS = MINUTE_MS;
const MAX_ZOOM_MS = 30 * DAY_MS;

/** Returns the latest night that has ended, or the current night once it is past midnight. */
export function lastNight(now: number): Interval {
  const evening = new Date(now);
  evening.setDate(evening.getDate() - 1);
  return {
    from: evening.setHours(22, 0, 0, 0),
    to: Math.min(now, new Date(now).setHours(7, 0, 0, 0)),
  };
}

export function intervalOf({ range, zoom }: Period, now: number): Interval {
  if (zoom !== null) return zoom;
  const ms = RANGES.find(({ value }) => value === range)?.ms ?? null;
  return ms === null ? lastNight(now) : { from: now - ms, to: now };
}

/** Returns the interval of the same centre that is within the limits, and ends by `now`. */
export function limited({ from, to }: Interval, now: number): Interval {
  const length = Math.round(Math.min(MAX_ZOOM_MS, Math.max(MIN_ZOOM_MS, to - from)));
  const end = Math.round(Math.min(now, (from + to + length) / 2));
  return { from: end - length, to: end };
}

/** Parses the query of the address. Invalid parameters are ignored. */
export function periodOf(query: Readonly<Record<string, string>>): Period {
  const range = RANGES.find(({ value }) => value === query["range"])?.value ?? DEFAULT_PERIOD.range;
  const from = Number(query["from"]);
  const to = Number(query["to"]);
  const isZoomed = Number.isSafeInteger(from) && Number.isSafeInteger(to) && from > 0 && from < to;
  return { range, zoom: isZoomed ? limited({ from, to }, Infinity) : null };
}

export function queryOf({ range, zoom }: Period): Record<string, string | null> {
  return { range, from: zoom && String(zoom.from), to: zoom && String(zoom.to) };
}
