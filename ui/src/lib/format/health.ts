// Health of the cluster in one sentence.

import type { AgentView, ProblemView, StatusView } from "$lib/ipc/bindings";

import { statusOf, type AgentStatus } from "./agent";
import { count } from "./number";

/** Statuses of agents that should run and do not. */
const UNHEALTHY: readonly AgentStatus[] = ["failed", "backing_off", "unplaced"];

export function healthSentence(
  status: Pick<StatusView, "nodes_alive" | "nodes_known"> & {
    problems: readonly Pick<ProblemView, "kind">[];
  },
  agents: readonly Pick<AgentView, "phase" | "should_run">[],
): string {
  // A computer that is cut off has no current data about the others.
  if (status.problems.some(({ kind }) => kind === "cut_off")) {
    return "Only this computer is reachable";
  }
  const wanted = agents.filter((agent) => agent.should_run);
  const healthy = wanted.filter((agent) => !UNHEALTHY.includes(statusOf(agent)));
  const parts: string[] = [];
  if (wanted.length > 0) parts.push(share(healthy.length, wanted.length, "agent", "healthy"));
  if (status.nodes_known > 1) {
    parts.push(share(status.nodes_alive, status.nodes_known, "computer", "reachable"));
  }
  const sentence = parts.length === 0 ? "this computer is ready" : parts.join(", ");
  return sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

function share(good: number, all: number, noun: string, label: string): string {
  if (all === 1) return `1 ${noun} is ${good === 1 ? "" : "not "}${label}`;
  if (good === all) return `all ${count(all)} ${noun}s are ${label}`;
  return `${count(good)} of ${count(all)} ${noun}s ${good === 1 ? "is" : "are"} ${label}`;
}
