// Labels and tones for circuit breakers, bulkheads and rate limits.

import type { BreakerPhase, GateView, RateView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count } from "./number";
import { span } from "./time";

/** Returns the status of a circuit breaker. */
export function breakerStatus(breaker: BreakerPhase): { label: string; tone: Tone } {
  switch (breaker.phase) {
    case "closed":
      return { label: "Closed", tone: "ok" };
    case "open":
      return { label: "Open", tone: "bad" };
    case "half_open":
      return { label: "Half-open", tone: "moving" };
  }
}

/** Describes who opened a breaker, and what happens next. */
export function describeBreaker(breaker: BreakerPhase, nodeName: (id: string) => string): string {
  switch (breaker.phase) {
    case "closed":
      return "–";
    case "open":
      return `Calls from ${nodeName(breaker.by)} failed; retry in ${span(breaker.retry_ms)}`;
    case "half_open":
      return `Calls from ${nodeName(breaker.by)} failed; testing with the next calls`;
  }
}

/** Formats the usage of an agent's bulkhead. */
export function formatUsage({ running, queued }: GateView, concurrency: number): string {
  const queueText = queued > 0 ? `, ${count(queued)} queued` : "";
  return `${count(running)} of ${count(concurrency)}${queueText}`;
}

/** Formats the remaining calls of a rate limit. */
export function formatRemaining(rate: RateView): string {
  const localText = `${count(rate.remaining)} of ${count(rate.burst)}`;
  if (rate.scope === "node") return localText;
  if (rate.no_majority) return "Too few computers";
  const clusterText = rate.cluster_remaining === null ? "?" : count(rate.cluster_remaining);
  return `${clusterText} of ${count(rate.burst)}, ${count(rate.remaining)} reserved here`;
}

/** Formats the time until an unused rate limit is full again. */
export function describeRefill({ full_ms }: RateView): string {
  return full_ms === 0 ? "Full" : span(full_ms);
}

/** Formats the scope of a rate limit. */
export function formatScope({ scope }: RateView): string {
  if (scope === "node") return "This computer";
  return scope.cluster === "open" ? "Cluster or local share" : "Cluster";
}
