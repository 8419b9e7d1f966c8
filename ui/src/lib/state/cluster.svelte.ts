// The cluster as this node sees it: one live topic for each kind of row, and derived values.

import type { AgentView, EventRecord, NodeView, PairingView, StatusView } from "$lib/ipc/bindings";

import { byName } from "$lib/format/id";

import { Topic } from "./topic.svelte";

/** Events kept in the panel. Older events are requested. */
const EVENTS_KEPT = 5_000;
/** Number of recent events. Scanning all kept events would take longer than a frame. */
const EVENTS_RECENT = 500;

const statusTopic = new Topic("status", {});
const nodesTopic = new Topic("nodes", {}, { order: byStatus });
const agentsTopic = new Topic(
  "agents",
  {},
  {
    lasting: true,
    order: (a, b) => byName(a.id, b.id),
  },
);
const pairingTopic = new Topic("pairing", {});
const trafficTopic = new Topic("traffic", {});
const eventsTopic = new Topic("events", {}, { keep: EVENTS_KEPT });
/** Topics that every page needs. */
const TOPICS = [statusTopic, nodesTopic, agentsTopic, pairingTopic, eventsTopic];

const NO_PAIRING: PairingView = { nearby: [], requests: [], own_request: null, invites: [] };

class Cluster {
  status = $derived<StatusView | undefined>(statusTopic.rows[0]);
  nodes = $derived(nodesTopic.rows.toSorted(byStatus));
  /**
   * Agents for counting, filtering and sorting. Rows change in place, so components must draw the
   * copies from {@link Cluster.agent} or {@link agentsOf}.
   */
  agents = $derived(agentsTopic.rows);
  pairing = $derived(pairingTopic.rows[0] ?? NO_PAIRING);
  traffic = $derived(trafficTopic.rows);
  /** Events in order of arrival, which needs no sorting. */
  arrived = $derived(eventsTopic.rows);
  /** Newest last. */
  events = $derived(eventsTopic.rows.toSorted(byStamp));
  /** Recent events, newest first, for views that are redrawn with each event. */
  recent = $derived(this.events.slice(-EVENTS_RECENT).toReversed());

  self = $derived(this.nodes.find((node) => node.this));
  nearby = $derived(this.pairing.nearby);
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
    return this.nodeById.get(id)?.name ?? id.slice(0, 8);
  }

  /** Sets the visible agents by name; null: all. Metrics of other agents may be stale. */
  seeAgents(names: readonly string[] | null): void {
    agentsTopic.see(names);
  }

  /** Sets the visible nodes by id; null: all. */
  seeNodes(ids: readonly string[] | null): void {
    nodesTopic.see(ids);
  }

  /** Subscribes to the traffic. Returns a function that unsubscribes. */
  watchTraffic(): () => void {
    return trafficTopic.start();
  }

  start(): void {
    for (const topic of TOPICS) topic.start();
    const hide = (): void => {
      for (const topic of [...TOPICS, trafficTopic]) topic.hide(document.hidden);
    };
    hide();
    document.addEventListener("visibilitychange", hide);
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

function byStatus(a: NodeView, b: NodeView): number {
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
