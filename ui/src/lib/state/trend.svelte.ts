// CPU load of each computer over the last quarter of an hour, for its row in a list.

import { tryCommand } from "./commands";
import { Expiry } from "./expiry";
import { repeat } from "./repeat";

/** Shares of the CPU, oldest first; null: not measured. */
export type Trend = readonly (number | null)[];

const SPAN_S = 900;
/** Step of the trend in seconds. A sparkline has room for thirty steps. */
const STEP_S = 30;

let trends = $state.raw<ReadonlyMap<string, Trend>>(new Map());
const expiry = new Expiry(() => (trends = new Map()));

export function trendOf(node: string): Trend | undefined {
  return trends.get(node);
}

/** Starts polling. Returns a function that stops it. */
export function followTrends(): () => void {
  const read = () => tryCommand("metrics.heat", { metric: "cpu", span_s: SPAN_S, step_s: STEP_S });
  const toFraction = (value: number | null): number | null => (value === null ? null : value / 100);
  const stop = repeat(STEP_S * 1_000, read, (heat) => {
    const rows = heat.ok ? heat.value.rows : [];
    trends = new Map(rows.map(({ node, values }) => [node, values.map(toFraction)]));
  });
  return expiry.hold(stop);
}
