// Layout of the spans of a trace: depth in the tree, and position on the time axis.

import type { TraceSpan } from "$lib/ipc/bindings";

export type Step = {
  span: TraceSpan;
  /** Number of ancestors. */
  depth: number;
  /** Start and length of the bar, in percent of the whole trace. */
  left: number;
  width: number;
};

/** Lays out `spans`, in which each parent must precede its children. */
export function stepsOf(spans: readonly TraceSpan[]): Step[] {
  const startUs = Math.min(...spans.map((span) => span.start_us));
  const endOffsets = spans.map((span) => span.start_us + span.duration_us - startUs);
  const percentPerUs = 100 / Math.max(1, ...endOffsets);
  const depths = new Map<string | null, number>();
  return spans.map((span) => {
    const depth = (depths.get(span.parent) ?? -1) + 1;
    depths.set(span.id, depth);
    const left = (span.start_us - startUs) * percentPerUs;
    return { span, depth, left, width: span.duration_us * percentPerUs };
  });
}
