// Metrics: one metric of all nodes, and the series of the selected node or agent.

import { untrack } from "svelte";

import type { HeatView, Metric, MetricsNow, MetricsRead, Subject } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { repeat } from "./repeat";

/** Selectable spans, in seconds. */
export const SPANS = { "15m": 900, "1h": 3_600, "24h": 86_400 } as const;
export type Span = keyof typeof SPANS;

/** Polling interval, equal to one step of the 15-minute chart. */
const POLL_MS = 5_000;

/** Averaging windows for the busiest agents, in seconds; null: the latest sample. */
export const AVERAGES = { now: null, "10s": 10, "1m": 60, "5m": 300 } as const;
export type Average = keyof typeof AVERAGES;

export type { Subject };

/** Series, and the node or agent that they describe. */
type Series = MetricsRead & { subject: Subject };
type MetricSelection = { metric: Metric; span: Span; subject: Subject | null; average: Average };

class Load {
  heat = $state.raw<HeatView>();
  series = $state.raw<Series>();
  /** Current metrics for the list of busiest agents; undefined until loaded. */
  now = $state.raw<MetricsNow[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #latestRequestId = 0;

  /**
   * Polls the metrics that `getSelection` selects, and at once when the selection changes. Returns
   * a function that stops polling.
   */
  start(getSelection: () => MetricSelection): () => void {
    return $effect.root(() => {
      $effect(() => {
        const selection = getSelection();
        if (!this.#isLive) return;
        const read = () => this.read(selection);
        return untrack(() => repeat(POLL_MS, read, () => undefined));
      });
    });
  }

  async read({ metric, span, subject, average }: MetricSelection): Promise<void> {
    const requestId = ++this.#latestRequestId;
    const span_s = SPANS[span];
    const average_s = AVERAGES[average];
    const [heat, now, series] = await Promise.all([
      tryCommand("metrics.heat", { metric, span_s }),
      tryCommand("metrics.now", average_s === null ? {} : { average_s }),
      subject === null ? null : tryCommand("metrics.get", { subject, span_s }),
    ]);
    // Discard the responses if a newer request has started in the meantime.
    if (requestId !== this.#latestRequestId) return;
    if (heat.ok) this.heat = heat.value;
    if (now.ok) this.now = now.value;
    this.series = series?.ok && subject !== null ? { ...series.value, subject } : undefined;
    const faults = [heat, series].flatMap((result) =>
      result === null || result.ok ? [] : result.text,
    );
    this.fault = faults[0] ?? null;
  }
}

export const load = expiring(new Load(), ["heat", "series", "now", "fault"]);
