// Time ranges of the timeline.

export const TIME_RANGES = [
  { value: "5m", label: "5 min", hint: "The last 5 minutes", ms: 300_000 },
  { value: "15m", label: "15 min", hint: "The last 15 minutes", ms: 900_000 },
  { value: "1h", label: "1 h", hint: "The last hour", ms: 3_600_000 },
  { value: "all", label: "All", hint: "All known events", ms: null },
] as const;

export type TimeRange = (typeof TIME_RANGES)[number];

/** Parses the query parameter. Defaults to a quarter of an hour. */
export function timeRangeOf(param: string | undefined): TimeRange {
  return TIME_RANGES.find(({ value }) => value === param) ?? TIME_RANGES[1];
}

/** Returns the next wider or narrower range, or the same range at the limit. */
export function adjacentTimeRange(range: TimeRange, step: 1 | -1): TimeRange {
  return TIME_RANGES[TIME_RANGES.indexOf(range) + step] ?? range;
}
