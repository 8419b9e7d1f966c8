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
  const expectedAgents = agents.filter((agent) => agent.should_run);
  const healthyAgents = expectedAgents.filter((agent) => !UNHEALTHY.includes(statusOf(agent)));
  const parts: string[] = [];
  if (expectedAgents.length > 0)
    parts.push(describeShare(healthyAgents.length, expectedAgents.length, "agent", "healthy"));
  if (status.nodes_known > 1) {
    parts.push(describeShare(status.nodes_alive, status.nodes_known, "computer", "reachable"));
  }
  const sentence = parts.length === 0 ? "this computer is ready" : parts.join(", ");
  return sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

function describeShare(goodCount: number, total: number, noun: string, label: string): string {
  if (total === 1) return `1 ${noun} is ${goodCount === 1 ? "" : "not "}${label}`;
  if (goodCount === total) return `all ${count(total)} ${noun}s are ${label}`;
  return `${count(goodCount)} of ${count(total)} ${noun}s ${goodCount === 1 ? "is" : "are"} ${label}`;
}
