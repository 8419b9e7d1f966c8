// Agents as table rows. The replicas of a service share one row.

import type { AgentTraffic, AgentView, ProblemView } from "$lib/ipc/bindings";
import {
  addressOf,
  type AgentAddress,
  type AgentStatus,
  exitCause,
  kindOf,
  KINDS,
  runtimeLabel,
  STATUSES,
  statusOf,
  type Tone,
} from "$lib/format/agent";
import { byName } from "$lib/format/id";
import { count, pluralize } from "$lib/format/number";
import { groupBy } from "$lib/format/text";

type NonEmptyAgents = readonly [AgentView, ...AgentView[]];

/** A single agent, or the replicas of a service. */
export type AgentGroup = { id: string; agents: NonEmptyAgents };

export type AgentRow = {
  name: string;
  tone: Tone;
  label: string;
  kind: string;
  address: AgentAddress | undefined;
  /** Most useful detail of an agent without an address. */
  details: string;
  /** Ids of the nodes that run the agents. */
  nodes: readonly string[];
};

export function groupsOf(agents: readonly AgentView[]): AgentGroup[] {
  const groups = groupBy(agents, ({ id, replica_of }) => replica_of ?? id);
  return [...groups].map(([id, agents]) => ({ id, agents }));
}

/** Returns `true` for replicas, `false` for a single agent. */
export const isReplicaSet = ({ id, agents: [first] }: AgentGroup): boolean => first.id !== id;

/** Returns the status of the agent that most needs attention. */
export const worstStatus = ({ agents }: AgentGroup): AgentStatus => statusOf(worstOf(agents));

/**
 * Returns at most `maxRows` rows, sorted by name. If some do not fit, agents with problems come
 * first.
 */
export function agentRows(agents: readonly AgentView[], maxRows: number): AgentRow[] {
  const groups = groupsOf(agents);
  const isTruncated = groups.length > maxRows;
  return groups
    .map((group) => ({ group, rank: isTruncated ? urgency(worstOf(group.agents)) : 0 }))
    .sort((a, b) => a.rank - b.rank || byName(a.group.id, b.group.id))
    .slice(0, maxRows)
    .map(({ group }) => rowOf(group));
}

/** Returns the problems of an agent or of its replicas, without notices. */
export function problemsOf(
  { id, agents }: AgentGroup,
  problems: readonly ProblemView[],
): ProblemView[] {
  const isOwn = (name: string) => name === id || agents.some((agent) => agent.id === name);
  return problems.filter(
    ({ subject, severity }) => severity !== "notice" && "agent" in subject && isOwn(subject.agent),
  );
}

/** Returns the place of a row in the list: failing agents, then those with a problem, then the rest. */
export function attentionRank(group: AgentGroup, problems: readonly ProblemView[]): number {
  const rank = urgency(worstOf(group.agents));
  return problemsOf(group, problems).length > 0 ? Math.min(rank, 1) : rank;
}

/** Returns the rank by which agents are sorted; 0 is the most urgent. */
function urgency(agent: AgentView): number {
  const { tone } = STATUSES[statusOf(agent)];
  return tone === "bad" ? 0 : tone === "warn" ? 1 : 2;
}

const worstOf = (agents: NonEmptyAgents): AgentView =>
  agents.reduce((worst, agent) => (urgency(agent) < urgency(worst) ? agent : worst));

function rowOf(group: AgentGroup): AgentRow {
  const { id, agents } = group;
  const worst = worstOf(agents);
  const firstRunning = agents.find((agent) => statusOf(agent) === "running");
  return {
    name: id,
    ...STATUSES[statusOf(worst)],
    kind: KINDS[kindOf(worst)],
    address: firstRunning && addressOf(firstRunning),
    details: isReplicaSet(group) ? formatRunning(agents) : detailsOf(worst),
    nodes: nodesOf(agents),
  };
}

/** Returns the traffic of all copies of a service. Copies have the same tools. */
export function totalTraffic(agents: readonly AgentView[]): AgentTraffic {
  const total: AgentTraffic = { ...agents[0]?.traffic };
  for (const { traffic } of agents.slice(1)) {
    for (const key of [
      "requests_per_min",
      "errors_per_min",
      "connections",
      "tokens_per_s",
    ] as const) {
      const value = traffic?.[key];
      if (value !== undefined) total[key] = (total[key] ?? 0) + value;
    }
  }
  return total;
}

/** Returns a text such as `2 of 3 running`. */
export function formatRunning(agents: readonly AgentView[]): string {
  const running = agents.filter((agent) => statusOf(agent) === "running").length;
  return `${count(running)} of ${count(agents.length)} running`;
}

/** Returns the preferred node of all `agents`; null if they have none, or differ. */
export function commonPin(agents: readonly AgentView[]): string | null {
  const [pin = null, ...others] = new Set(agents.map(({ pin }) => pin));
  return others.length === 0 ? pin : null;
}

const nodesOf = (agents: readonly AgentView[]): string[] => [
  ...new Set(agents.flatMap(({ node }) => (node === null ? [] : [node]))),
];

/** Returns the computer that runs an agent, or the number of computers that run replicas. */
export function describeLocation(
  nodes: readonly string[],
  nodeName: (id: string) => string,
): string {
  const [node] = nodes;
  if (node === undefined) return "–";
  return nodes.length === 1 ? nodeName(node) : pluralize(nodes.length, "computer");
}

/** Returns the computers of a row, or the reason why it has none. */
export function describeNodes({ agents }: AgentGroup, nodeName: (id: string) => string): string {
  const [{ node, waiting, pin }] = agents;
  if (agents.length > 1) return describeLocation(nodesOf(agents), nodeName);
  if (node === null) return waiting.join("; ") || "–";
  return pin === node ? `${nodeName(node)} (preferred)` : nodeName(node);
}

function detailsOf(agent: AgentView): string {
  const status = statusOf(agent);
  if (agent.wait !== undefined) return agent.wait.reason;
  if (status === "running") return agent.capabilities.join(", ") || runtimeLabel(agent.runtime);
  if (status === "unplaced" && agent.waiting.length > 0) return agent.waiting.join("; ");
  const hasEnded = ["failed", "backing_off", "unhealthy"].includes(status);
  return hasEnded && agent.last_exit !== null
    ? exitCause(agent.last_exit.reason)
    : STATUSES[status].label;
}
