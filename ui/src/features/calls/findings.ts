// Tells slow and failing agents from those that only wait for them.

import type { CallEdge, CallGraph, CallGraphAgent, CallStats } from "$lib/ipc/bindings";
import { percent } from "$lib/format/number";
import { groupBy } from "$lib/format/text";
import { coarseSpan } from "$lib/format/time";

import { formatMean, sourceId } from "./stats";

export type Finding = {
  agent: string;
  kind: "failing" | "slow" | "waiting";
  /** Text on the card. */
  label: string;
  /** Sentence that follows the name of the agent. */
  sentence: string;
};

/** Time from which a call is slow. A person notices this delay. */
export const SLOW_US = 100_000;
/** Share of a call that a slow agent takes itself, at least. With less, its waits are the cause. */
const SLOW_SHARE = 0.25;
/** Least age of an open call that counts as stuck. */
const STUCK_MS = 2_000;
/** Idle time after which old response times no longer mark an agent. */
const STALE_MS = 600_000;

/** Returns `true` if the agent is itself the cause. */
export const isTrouble = ({ kind }: Finding): boolean => kind !== "waiting";

/** Returns the findings by agent, the slowest first. An agent may be both failing and slow. */
export function findingsOf({ agents, edges }: CallGraph): Finding[] {
  const outgoing = groupBy(edges, ({ from }) => sourceId(from));
  // Only the order of magnitude counts, so that similar agents do not keep swapping places.
  const magnitude = ({ own_us }: CallGraphAgent) =>
    Math.floor(Math.log2(1 + (own_us ?? 0) / SLOW_US));
  const ranked = agents.toSorted((a, b) => magnitude(b) - magnitude(a));

  return ranked.flatMap((agent) => {
    const callees = (outgoing.get(agent.name) ?? []).filter(({ to }) => to !== agent.name);
    return [failureOf(agent), delayOf(agent, callees)].filter((finding) => finding !== undefined);
  });
}

function failureOf({ name: agent, exists, received }: CallGraphAgent): Finding | undefined {
  // An agent that was removed is no failure until it is called again.
  if (!exists && received.errors > 0) {
    const sentence = "was called, but no agent has this name.";
    return { agent, kind: "failing", label: "No such agent", sentence };
  }
  if (received.errors_per_s === 0) return undefined;

  const ratio = (100 * received.errors_per_s) / received.calls_per_s;
  const share = ratio < 1 ? `under ${percent(1)}` : percent(ratio);
  return {
    agent,
    kind: "failing",
    label: `${share} fail`,
    sentence: `fails ${share} of its calls.`,
  };
}

function delayOf(subject: CallGraphAgent, callees: readonly CallEdge[]): Finding | undefined {
  const { name: agent, exists, received } = subject;
  if (!exists) return undefined;
  const waitsFor = (what: string): Finding => ({
    agent,
    kind: "waiting",
    label: `Waits for ${what}`,
    sentence: `waits for ${what}.`,
  });

  // A call that never ends is in no mean.
  const openMs = received.oldest_pending_ms ?? 0;
  if (openMs >= Math.max(STUCK_MS, (2 * (received.max_us ?? 0)) / 1_000)) {
    const cause = callees.find(({ stats }) => (stats.oldest_pending_ms ?? 0) >= openMs / 2);
    if (cause) return waitsFor(cause.to);

    const age = coarseSpan(openMs);
    const sentence = `hasn't answered a call for ${age}.`;
    return { agent, kind: "slow", label: `No answer for ${age}`, sentence };
  }

  const meanUs = recentMean(received);
  const ownUs = Math.min(meanUs, subject.own_us ?? 0);
  if (ownUs >= Math.max(SLOW_US, SLOW_SHARE * meanUs)) {
    const sentence = `is slow: it takes ${formatMean(ownUs)} per call itself.`;
    return { agent, kind: "slow", label: "Slow", sentence };
  }

  const cost = ({ stats }: CallEdge) => recentMean(stats) * stats.calls;
  const [costliest] = callees
    .filter(({ stats }) => recentMean(stats) >= SLOW_US)
    .toSorted((a, b) => cost(b) - cost(a));
  if (costliest) return waitsFor(costliest.to);

  if (subject.own_us === null || meanUs - ownUs < SLOW_US) return undefined;
  return waitsFor("others");
}

const recentMean = ({ mean_us, idle_ms }: CallStats): number =>
  (idle_ms ?? 0) < STALE_MS ? (mean_us ?? 0) : 0;
