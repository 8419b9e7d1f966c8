// Category, tone and subjects of events. The node supplies the sentences.

import type { EventKind, EventRecord, EventView, Sentence } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { describeJson, truncate, withSpaces } from "./text";

const CATEGORIES = {
  agents: "Agents",
  placement: "Placement",
  nodes: "Computers",
  pairing: "Pairing",
  consensus: "Consensus",
  problems: "Problems",
  applications: "Application",
  market: "Market",
  schedules: "Schedules",
  sessions: "Sessions",
  settings: "Settings",
  workflows: "Workflows",
} as const;

type Appearance = { category: keyof typeof CATEGORIES; tone: Tone };

const APPEARANCES = {
  node_started: { category: "nodes", tone: "ok" },
  node_renamed: { category: "nodes", tone: "idle" },
  programs_allowed: { category: "nodes", tone: "idle" },
  management_allowed: { category: "nodes", tone: "idle" },
  admin_requested: { category: "nodes", tone: "idle" },
  labels_set: { category: "nodes", tone: "idle" },
  member_up: { category: "nodes", tone: "ok" },
  member_suspected: { category: "nodes", tone: "warn" },
  member_down: { category: "nodes", tone: "bad" },
  member_left: { category: "nodes", tone: "idle" },
  member_sleeping: { category: "nodes", tone: "idle" },
  node_cordoned: { category: "nodes", tone: "active" },
  drain_requested: { category: "nodes", tone: "active" },
  drained: { category: "nodes", tone: "ok" },
  store_quarantined: { category: "nodes", tone: "warn" },
  events_lost: { category: "nodes", tone: "bad" },
  group_recovered: { category: "nodes", tone: "warn" },
  clock_ahead: { category: "nodes", tone: "warn" },
  events_omitted: { category: "nodes", tone: "warn" },
  member_admitted: { category: "pairing", tone: "ok" },
  role_changed: { category: "pairing", tone: "active" },
  member_revoked: { category: "pairing", tone: "idle" },
  join_requested: { category: "pairing", tone: "active" },
  join_refused: { category: "pairing", tone: "idle" },
  invite_created: { category: "pairing", tone: "active" },
  cluster_entered: { category: "pairing", tone: "ok" },
  agent_conflicted: { category: "pairing", tone: "warn" },
  agent_moved: { category: "placement", tone: "moving" },
  agent_handed_over: { category: "placement", tone: "moving" },
  hand_over_failed: { category: "placement", tone: "warn" },
  state_restored: { category: "placement", tone: "ok" },
  state_lost: { category: "placement", tone: "bad" },
  placement_frozen: { category: "placement", tone: "active" },
  rebalance_set: { category: "placement", tone: "active" },
  agent_move_requested: { category: "placement", tone: "active" },
  agent_placed: { category: "placement", tone: "moving" },
  address_set: { category: "placement", tone: "active" },
  address_removed: { category: "placement", tone: "idle" },
  address_raised: { category: "placement", tone: "moving" },
  claim_lost: { category: "placement", tone: "warn" },
  namespace_set: { category: "placement", tone: "idle" },
  namespace_cleaned: { category: "placement", tone: "warn" },
  data_restored: { category: "placement", tone: "warn" },
  data_compared: { category: "placement", tone: "idle" },
  data_conflicted: { category: "placement", tone: "warn" },
  data_history_shed: { category: "placement", tone: "warn" },
  leftovers_evicted: { category: "placement", tone: "warn" },
  data_discarded: { category: "placement", tone: "idle" },
  data_replaced: { category: "placement", tone: "idle" },
  data_operation_failed: { category: "placement", tone: "warn" },
  data_loss_accepted: { category: "placement", tone: "warn" },
  agent_start_requested: { category: "agents", tone: "active" },
  agent_stop_requested: { category: "agents", tone: "idle" },
  agent_restart_requested: { category: "agents", tone: "active" },
  agent_update_requested: { category: "agents", tone: "active" },
  agent_updated: { category: "agents", tone: "ok" },
  agent_update_failed: { category: "agents", tone: "warn" },
  agent_removed: { category: "agents", tone: "idle" },
  agent_started: { category: "agents", tone: "ok" },
  agent_exited: { category: "agents", tone: "warn" },
  breaker_changed: { category: "agents", tone: "warn" },
  setting_changed: { category: "settings", tone: "active" },
  settings_queued: { category: "settings", tone: "moving" },
  settings_dropped: { category: "settings", tone: "warn" },
  rate_reset: { category: "settings", tone: "idle" },
  secret_set: { category: "settings", tone: "idle" },
  secret_shared: { category: "settings", tone: "idle" },
  secret_removed: { category: "settings", tone: "idle" },
  domain_set: { category: "settings", tone: "active" },
  domain_removed: { category: "settings", tone: "warn" },
  domain_certified: { category: "settings", tone: "idle" },
  internet_opened: { category: "settings", tone: "idle" },
  internet_closed: { category: "settings", tone: "idle" },
  backup_configured: { category: "settings", tone: "active" },
  backup_turned_off: { category: "settings", tone: "warn" },
  backup_ended: { category: "agents", tone: "idle" },
  backup_checked: { category: "agents", tone: "idle" },
  backups_forgotten: { category: "agents", tone: "warn" },
  lease_granted: { category: "consensus", tone: "active" },
  lease_ended: { category: "consensus", tone: "idle" },
  barrier_ended: { category: "consensus", tone: "idle" },
  counter_created: { category: "consensus", tone: "idle" },
  counter_removed: { category: "consensus", tone: "idle" },
  variable_changed: { category: "consensus", tone: "active" },
  question_settled: { category: "consensus", tone: "active" },
  question_reopened: { category: "consensus", tone: "warn" },
  changes_omitted: { category: "consensus", tone: "warn" },
  counter_changed: { category: "applications", tone: "idle" },
  variable_written: { category: "applications", tone: "idle" },
  reported: { category: "applications", tone: "idle" },
  device_paired: { category: "pairing", tone: "active" },
  device_revoked: { category: "pairing", tone: "warn" },
  device_requested: { category: "pairing", tone: "idle" },
  assistant_called: { category: "applications", tone: "idle" },
  credits_issued: { category: "market", tone: "active" },
  auction_opened: { category: "market", tone: "active" },
  auction_closed: { category: "market", tone: "ok" },
  auction_cancelled: { category: "market", tone: "idle" },
  session_started: { category: "sessions", tone: "active" },
  session_ended: { category: "sessions", tone: "ok" },
  person_asked: { category: "sessions", tone: "active" },
  person_answered: { category: "sessions", tone: "ok" },
  problem_opened: { category: "problems", tone: "bad" },
  problem_ended: { category: "problems", tone: "ok" },
  problem_dismissed: { category: "problems", tone: "idle" },
  problem_restored: { category: "problems", tone: "active" },
  schedule_failed: { category: "schedules", tone: "bad" },
  schedule_missed: { category: "schedules", tone: "warn" },
  workflow_done: { category: "workflows", tone: "ok" },
  workflow_failed: { category: "workflows", tone: "bad" },
} as const satisfies Record<EventKind["kind"], Appearance>;

/** Appearance of a kind that only a later version knows. */
const UNKNOWN: Appearance = { category: "nodes", tone: "idle" };

function appearanceOf({ payload: { kind } }: EventRecord): Appearance {
  return Object.hasOwn(APPEARANCES, kind) ? APPEARANCES[kind] : UNKNOWN;
}

export const eventCategory = (event: EventRecord): string =>
  CATEGORIES[appearanceOf(event).category];

/**
 * Returns the tone of an event. The kind determines the tone, except for exits, problems, backups
 * and calls of assistants.
 */
export function eventTone(event: EventRecord): Tone {
  const { payload } = event;
  if (payload.kind === "agent_exited") {
    if (payload.next === "failed") return "bad";
    if (payload.reason.kind === "stopped") return "idle";
    if (payload.reason.kind === "exited" && payload.reason.code === 0) return "idle";
  }
  if (payload.kind === "problem_opened" && payload.severity !== "critical") return "warn";
  if (payload.kind === "assistant_called" && payload.outcome !== "succeeded") return "warn";
  if (payload.kind === "backup_ended" || payload.kind === "backup_checked") {
    if (payload.outcome !== "cancelled") return payload.outcome === "complete" ? "ok" : "bad";
  }
  return appearanceOf(event).tone;
}

export const eventKey = ({ origin, seq }: EventRecord): string => `${origin}-${seq}`;

/** Returns the type of an application event, or the kind of any other event. */
export const eventType = ({ payload }: EventRecord): string =>
  payload.kind === "reported" ? payload.type : payload.kind;

/** Labels of the kinds whose names are terms of the engine. */
const TYPE_LABELS = new Map<string, string>([
  ["node_started", "computer started"],
  ["node_renamed", "computer renamed"],
  ["node_cordoned", "taking of agents changed"],
  ["drain_requested", "moving agents off"],
  ["drained", "agents moved off"],
]);

/** Returns a type of events for people: `shop.order`, `agent move requested`. */
export const typeLabel = (type: string): string =>
  TYPE_LABELS.get(type) ?? (type.includes(".") ? type : withSpaces(type));

export const eventLabel = ({ payload }: EventRecord): string =>
  payload.kind === "reported" ? payload.type : typeLabel(payload.kind);

/** Returns the correlation id of an application event, or the name of the changed object. */
export function correlationOf({ payload }: EventRecord): string | undefined {
  switch (payload.kind) {
    case "reported":
      return payload.correlation;
    case "lease_granted":
    case "lease_ended":
      return payload.lock.name;
    case "barrier_ended":
      return payload.barrier;
    case "counter_created":
    case "counter_removed":
      return payload.counter;
    case "variable_changed":
      return payload.variable;
    case "question_settled":
    case "question_reopened":
      return payload.question;
    case "session_started":
    case "session_ended":
      return `session/${payload.session}`;
    case "person_asked":
    case "person_answered":
      return `question/${payload.question}`;
    case "changes_omitted":
      return payload.name ?? undefined;
    case "auction_opened":
    case "auction_closed":
    case "auction_cancelled":
      return `auction/${payload.auction}`;
    case "credits_issued":
      return "ledger";
    case "schedule_failed":
    case "schedule_missed":
      return payload.schedule;
    case "workflow_done":
    case "workflow_failed":
      return payload.workflow;
    default:
      return undefined;
  }
}

/** Returns true if every node derives the event from the Raft log. */
export function isClusterChange(event: EventRecord): boolean {
  const { category } = appearanceOf(event);
  return ["consensus", "market", "schedules", "sessions", "workflows"].includes(category);
}

export function eventSource(event: EventRecord, nodeName: (id: string) => string): string {
  return isClusterChange(event) ? "All computers" : nodeName(event.origin);
}

/**
 * Returns the sentence of an event, followed by the number of repeats or by the truncated body of
 * an application event.
 */
export function eventSentence({ payload, sentence, repeats }: EventView): Sentence {
  if (repeats !== undefined) return [...sentence, ` (${repeats})`];
  const body = payload.kind === "reported" ? describeJson(payload.body) : "";
  return body === "" ? sentence : [...sentence, ` (${truncate(body)})`];
}

/** Returns an event as it is stored, without its description. */
export function recordOf({ origin, seq, stamp, actor, payload }: EventRecord): EventRecord {
  return { origin, seq, stamp, actor, payload };
}

/** Splits an event that covers several agents into one event per agent. */
export function splitByAgent<E extends EventRecord>(event: E): E[] {
  const { names, ...payload } = event.payload;
  if (names === undefined) return [event];
  return names.map((name) => ({ ...event, payload: { ...payload, name } as EventKind }));
}

/** Returns the nodes and agents that an event concerns. */
export function mentions(event: EventView): { nodes: string[]; agents: string[] } {
  const references = event.sentence.filter((part) => typeof part !== "string");
  const nodes = references.flatMap((part) => {
    if ("person" in part) return [part.person.node];
    return "node" in part ? [part.node] : [];
  });
  return {
    nodes: [...new Set(isClusterChange(event) ? nodes : [event.origin, ...nodes])],
    agents:
      event.payload.names ?? references.flatMap((part) => ("agent" in part ? [part.agent] : [])),
  };
}
