// The cluster as this node sees it: one live topic for each kind of row, and derived values.

import type { AgentView, EventRecord, NodeView, PairingView, StatusView } from "$lib/ipc/bindings";

import { byName } from "$lib/format/id";
import { unfolded } from "$lib/format/problem";

import { Topic } from "./topic.svelte";

/** Maximum number of live events in the panel. Older events are queried from the node. */
const MAX_EVENTS = 5_000;
/** Maximum length of `Cluster.recent`. Scanning all live events would take longer than a frame. */
const MAX_RECENT_EVENTS = 500;

const statusTopic = new Topic("status", {});
const nodesTopic = new Topic("nodes", {}, { order: bySelfThenName });
const agentsTopic = new Topic(
  "agents",
  {},
  {
    updatesInPlace: true,
    order: (a, b) => byName(a.id, b.id),
  },
);
const pairingTopic = new Topic("pairing", {});
const eventsTopic = new Topic("events", {}, { maxRows: MAX_EVENTS });
/** Topics that every page needs. */
const TOPICS = [statusTopic, nodesTopic, agentsTopic, pairingTopic, eventsTopic];

const NO_PAIRING: PairingView = { nearby: [], requests: [], own_request: null, invites: [] };

class Cluster {
  status = $derived<StatusView | undefined>(statusTopic.rows[0]);
  nodes = $derived(nodesTopic.rows.toSorted(bySelfThenName));
  /**
   * Agents for counting, filtering and sorting. Rows change in place, which Svelte does not detect,
   * so components must render the copies from {@link Cluster.agent} or {@link agentsOf}.
   */
  agents = $derived(agentsTopic.rows);
  pairing = $derived(pairingTopic.rows[0] ?? NO_PAIRING);
  /** Events in order of arrival. Cheaper than `events`, which is sorted. */
  arrived = $derived(eventsTopic.rows);
  /** Events ordered by stamp, oldest first. */
  events = $derived(eventsTopic.rows.toSorted(byStamp));
  /** Recent events, newest first, for views that are redrawn with each event. */
  recent = $derived(this.events.slice(-MAX_RECENT_EVENTS).toReversed());

  self = $derived(this.nodes.find((node) => node.this));
  nearby = $derived(this.pairing.nearby);
  /** Problems and notices, including those that follow from another. */
  problems = $derived(unfolded(this.status?.problems ?? []));
  /** True if this computer reaches no other member. */
  cutOff = $derived(this.status?.problems.some(({ kind }) => kind === "cut_off") ?? false);
  alone = $derived(nodesTopic.loaded && this.nodes.length <= 1);

  get nodeById(): ReadonlyMap<string, NodeView> {
    return nodesTopic.byId;
  }
  get loaded(): boolean {
    return statusTopic.loaded && nodesTopic.loaded;
  }
  get agentsLoaded(): boolean {
    return agentsTopic.loaded;
  }
  get eventsLoaded(): boolean {
    return eventsTopic.loaded;
  }
  get pairingLoaded(): boolean {
    return pairingTopic.loaded;
  }
  get at(): number {
    return statusTopic.at;
  }

  agent(id: string): AgentView | undefined {
    const agent = agentsTopic.byId.get(id);
    return agent && { ...agent };
  }

  nodeName(id: string): string {
    return (
      this.nodeById.get(id)?.name ??
      this.status?.former_members?.find(([former]) => former === id)?.[1] ??
      (nodesTopic.loaded ? "a former computer" : "a computer")
    );
  }

  /** Sets the names of the visible agents; null means all. Metrics of the rest may be stale. */
  seeAgents(names: readonly string[] | null): void {
    agentsTopic.see(names);
  }

  /** Sets the ids of the visible nodes; null means all. */
  seeNodes(ids: readonly string[] | null): void {
    nodesTopic.see(ids);
  }

  start(): void {
    for (const topic of TOPICS) topic.start();
    const updateVisibility = (): void => {
      for (const topic of TOPICS) topic.setHidden(document.hidden);
    };
    updateVisibility();
    document.addEventListener("visibilitychange", updateVisibility);
  }
}

export const cluster = new Cluster();

export function agentsOf(agents: readonly AgentView[], node: string): AgentView[] {
  return agents.filter((agent) => agent.node === node).map((agent) => ({ ...agent }));
}

/** Returns the replicas of the service `name`. */
export function replicasOf(agents: readonly AgentView[], name: string): AgentView[] {
  return agents.filter((agent) => agent.replica_of === name).map((agent) => ({ ...agent }));
}

function bySelfThenName(a: NodeView, b: NodeView): number {
  if (a.this !== b.this) return a.this ? -1 : 1;
  return byName(a.name, b.name) || (a.id < b.id ? -1 : 1);
}

export function byStamp(a: EventRecord, b: EventRecord): number {
  return (
    a.stamp.wall - b.stamp.wall ||
    a.stamp.counter - b.stamp.counter ||
    (a.stamp.node < b.stamp.node ? -1 : a.stamp.node > b.stamp.node ? 1 : 0) ||
    a.seq - b.seq
  );
}
