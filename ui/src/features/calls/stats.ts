// Sums and texts of call counts.

import type { CallSource, CallStats } from "$lib/ipc/bindings";
import { count, formatMicros, LANGUAGE } from "$lib/format/number";

/** Callers that are no agents, by ids that no agent can have. */
export const OUTSIDERS: ReadonlyMap<string, string> = new Map([
  ["@client", "You and scripts"],
  ["@jobs", "Jobs"],
]);

export const sourceId = (from: CallSource): string =>
  from.kind === "agent" ? from.name : `@${from.kind}`;

export type Totals = Pick<
  CallStats,
  "calls" | "errors" | "calls_per_s" | "errors_per_s" | "mean_us" | "pending"
>;

export function totalOf(parts: readonly Totals[]): Totals {
  const sum = (field: Exclude<keyof Totals, "mean_us">) =>
    parts.reduce((total, part) => total + part[field], 0);
  return {
    calls: sum("calls"),
    errors: sum("errors"),
    calls_per_s: sum("calls_per_s"),
    errors_per_s: sum("errors_per_s"),
    pending: sum("pending"),
    mean_us: meanOf(parts.map((part) => [part.mean_us, part])),
  };
}

/** Averages the measured times, weighted by their rates, or by their calls if all are idle. */
export function meanOf(times: readonly [us: number | null, Totals][]): number | null {
  const measured = times.filter((time): time is [number, Totals] => time[0] !== null);
  const field = measured.some(([, part]) => part.calls_per_s > 0) ? "calls_per_s" : "calls";

  const weight = measured.reduce((sum, [, part]) => sum + part[field], 0);
  if (weight === 0) return null;
  return measured.reduce((sum, [us, part]) => sum + us * part[field], 0) / weight;
}

const smallRate = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 1 });

/** Formats the calls a second: `0.3/s`, `42/s`, `1.5k/s`, `2 open`, `idle`. */
export function formatRate({ calls_per_s: rate, pending }: Totals): string {
  if (rate === 0) return pending > 0 ? `${count(pending)} open` : "idle";
  if (rate >= 1_000) return `${smallRate.format(rate / 1_000)}k/s`;
  return `${rate < 10 ? smallRate.format(rate) : count(rate)}/s`;
}

/** Formats a mean time, without a decimal that would change with every poll. */
export function formatMean(us: number | null): string {
  if (us === null) return "–";
  return us >= 10_000 && us < 999_500 ? `${count(us / 1_000)} ms` : formatMicros(us);
}
