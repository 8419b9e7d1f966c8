// Formatting of the availability of agents, and of their outages.

import type { AvailabilityTotals, Outage, OutageData } from "$lib/ipc/bindings";

import { coarseSpan, formatMinute, formatTime, span } from "./time";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** States in the order in which a cell of the strip stacks them, from the top. */
export const STATES = ["down", "unknown", "stopped", "up"] as const;

const PERIODS = [
  { key: "day", label: "24 hours", ms: DAY_MS },
  { key: "week", label: "7 days", ms: 7 * DAY_MS },
  { key: "month", label: "30 days", ms: 30 * DAY_MS },
] as const;

/** Returns the periods that the records cover, and then the time since their beginning. */
export function recordedPeriods(since: number, now: number) {
  const covered = PERIODS.filter(({ ms }) => now - since >= ms);
  const next = PERIODS[covered.length];
  return next ? [...covered, { ...next, label: `Since ${formatMinute(since, now)}` }] : covered;
}

/** Returns the share of the time up among the time up or down; undefined without such time. */
export function uptimeShare({ up_ms, down_ms }: AvailabilityTotals): number | undefined {
  return up_ms + down_ms === 0 ? undefined : up_ms / (up_ms + down_ms);
}

/** Formats the uptime. It is rounded down, so that 100 % means no outage. */
export function formatUptime({ up_ms, down_ms }: AvailabilityTotals): string {
  if (down_ms === 0) return up_ms === 0 ? "–" : "100 %";
  if (up_ms === 0) return "0 %";
  return `${(Math.floor((up_ms * 10_000) / (up_ms + down_ms)) / 100).toFixed(2)} %`;
}

/**
 * Formats the uptime of the last `spanMs`. Records that cover less than half of that time earn no
 * "100 %", and show how long the agent was up.
 */
export function formatRecentUptime(totals: AvailabilityTotals, spanMs: number): string {
  const isShort = totals.down_ms === 0 && totals.up_ms > 0 && totals.up_ms < spanMs / 2;
  return isShort ? coarseSpan(Math.max(totals.up_ms, 1_000)) : formatUptime(totals);
}

export function sumOf(cells: readonly AvailabilityTotals[]): AvailabilityTotals {
  const sum = { up_ms: 0, down_ms: 0, stopped_ms: 0, unknown_ms: 0 };
  for (const cell of cells) for (const state of STATES) sum[`${state}_ms`] += cell[`${state}_ms`];
  return sum;
}

/** Formats a duration, with two units from an hour on: `1 h 55 min`. */
export function formatLength(ms: number): string {
  if (ms < 1_000) return "< 1 s";
  if (ms < HOUR_MS) return span(ms);

  const [unit, nextUnit] = ms < DAY_MS ? [HOUR_MS, 60_000] : [DAY_MS, HOUR_MS];
  return ms % unit < nextUnit ? coarseSpan(ms) : `${coarseSpan(ms)} ${coarseSpan(ms % unit)}`;
}

/** Returns the time in each state that occurred, such as `6 d up` and `41 s down`. */
export function describeTotals(totals: AvailabilityTotals): string[] {
  const parts = (["up", "down", "stopped", "unknown"] as const)
    .filter((state) => totals[`${state}_ms`] > 0)
    .map((state) => `${formatLength(totals[`${state}_ms`])} ${state}`);
  return parts.length === 0 ? ["no records"] : parts;
}

export function outageLength({ from, to, is_ongoing, is_partial }: Outage): string {
  if (is_partial && to - from < 1_000) return "Unknown length";
  return `${is_partial ? "At least " : ""}${formatLength(to - from)}${is_ongoing ? " so far" : ""}`;
}

/** Tells whether changes are known to be missing. An estimate is no such knowledge. */
export function hasLostData(data: OutageData): boolean {
  if (data.kind !== "failover") return data.kind !== "complete";
  return (
    data.loss === "conflict" || data.loss === "successor_conflict" || data.loss === "last_seconds"
  );
}

export function describeData(data: OutageData, now: number): string {
  switch (data.kind) {
    case "complete":
      return "None of its protected data was lost.";
    case "failover":
      return data.after === null
        ? `${data.text}.`
        : `${data.text}. It has everything up to ${formatTime(data.after, now)}.`;
    case "undone":
      return "Its files went back to before the update.";
    case "state_lost":
      return "It started without its saved state.";
  }
}
