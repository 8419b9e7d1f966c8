// Each fact as an English sentence whose nouns are links.

import type {
  NameBackend,
  DownCause,
  EventRecord,
  EventKind,
  AgentPhase,
  PlacedFor,
  PlanPhase,
} from "$lib/ipc/bindings";

import { exitCause, type Tone } from "./agent";
import { alertAcknowledged, alertCleared, alertMuted, alertRaised, alertUnmuted } from "./alert";
import { barrierEnded, left, omitted, taken, variableChanged } from "./change";
import { PRECEDENCES } from "./conflict";
import { ROLES } from "./node";
import {
  agentUnpaid,
  auctionCancelled,
  auctionClosed,
  auctionOpened,
  creditsIssued,
} from "./market";
import { count } from "./number";
import { personAnswered, personAsked } from "./question";
import { scheduleFailed, scheduleMissed } from "./schedule";
import { sessionEnded, sessionStarted } from "./session";
import { span } from "./time";
import {
  agentConflicted,
  breakerChanged,
  clusterEntered,
  counterChanged,
  eventsOmitted,
  rateReset,
  variableWritten,
} from "./told";
import { shortened } from "./words";
import { workflowDone, workflowFailed } from "./workflow";

/** A piece of a sentence. */
export type Part = string | { node: string } | { agent: string };

type FactOf<K extends EventKind["kind"]> = Extract<EventKind, { kind: K }>;
type Speech<K extends EventKind["kind"]> = {
  group: FactGroup;
  tone: Tone;
  say: (fact: FactOf<K>, origin: string) => Part[];
};

export type FactGroup =
  | "nodes"
  | "pairing"
  | "agents"
  | "placement"
  | "agreement"
  | "market"
  | "alerts"
  | "schedules"
  | "sessions"
  | "settings"
  | "workflows"
  | "applications";

export const FACT_GROUPS = {
  agents: "Agents",
  placement: "Placement",
  nodes: "Nodes",
  pairing: "Pairing",
  agreement: "Consensus",
  alerts: "Alerts",
  applications: "Application",
  market: "Market",
  schedules: "Schedules",
  sessions: "Sessions",
  settings: "Settings",
  workflows: "Workflows",
} as const satisfies Record<FactGroup, string>;

const DOWN = {
  refused: "process exited",
  silent: "no response",
  left: "shut down",
} as const satisfies Record<DownCause, string>;

/** Why a node takes an agent. */
export const PLACED = {
  unplaced: "not running",
  node_down: "its node went offline",
  restart: "restart",
  requested: "requested",
  relation: "a related agent stopped",
} as const satisfies Record<PlacedFor, string>;

const PLAN = {
  running: "running",
  paused: "paused",
  aborted: "ended",
} as const satisfies Record<PlanPhase, string>;

const BACKENDS = {
  local: "local",
  replicated: "replicated",
  consensus: "consensus",
} as const satisfies Record<NameBackend, string>;

const NEXT = {
  starting: ", restarting",
  running: ", running again",
  migrating: "",
  arriving: "",
  backing_off: ", restarting after a delay",
  stopping: "",
  finished: ", finished",
  failed: ", restart limit reached",
} as const satisfies Record<AgentPhase, string>;

/** Cause of an agent's exit, and the consequence; the inspector of the event has the remedy. */
function exitWords({ reason, next }: FactOf<"agent_exited">): string {
  if (reason.kind === "stopped") return NEXT[next];
  const cause = `: ${exitCause(reason)}`;
  // Another node is tried, or the same one later.
  return reason.kind === "cannot_run" ? cause : cause + NEXT[next];
}

const SPEECH = {
  node_started: {
    group: "nodes",
    tone: "ok",
    say: ({ version }, origin) => [{ node: origin }, ` started, version ${version}`],
  },
  node_renamed: {
    group: "nodes",
    tone: "idle",
    say: (fact, origin) => [{ node: origin }, ` was renamed from ${fact.old} to ${fact.new}`],
  },
  programs_allowed: {
    group: "nodes",
    tone: "idle",
    say: ({ cluster }, origin) => [
      { node: origin },
      cluster ? " accepts agents from other computers" : " accepts only its own agents",
    ],
  },
  labels_set: {
    group: "nodes",
    tone: "idle",
    say: ({ labels }, origin) => [
      { node: origin },
      labels.length === 0 ? " removed its labels" : ` set its labels to ${labels.join(", ")}`,
    ],
  },
  member_admitted: {
    group: "pairing",
    tone: "ok",
    say: ({ node, role }, origin) => [
      { node: origin },
      " admitted ",
      { node },
      ` as ${ROLES[role].label.toLowerCase()}`,
    ],
  },
  role_changed: {
    group: "pairing",
    tone: "active",
    say: ({ node, role }, origin) => [
      { node: origin },
      " changed the role of ",
      { node },
      ` to ${ROLES[role].label}`,
    ],
  },
  member_revoked: {
    group: "pairing",
    tone: "bad",
    say: ({ node }, origin) => [{ node: origin }, " removed ", { node }, " from the cluster"],
  },
  member_up: {
    group: "nodes",
    tone: "ok",
    say: ({ node }, origin) => [{ node }, " is online, reports ", { node: origin }],
  },
  member_suspected: {
    group: "nodes",
    tone: "warn",
    say: ({ node }, origin) => [{ node }, " is slow to respond, reports ", { node: origin }],
  },
  member_down: {
    group: "nodes",
    tone: "bad",
    say: ({ node, cause }, origin) => [
      { node },
      ` went offline: ${DOWN[cause]}, reports `,
      { node: origin },
    ],
  },
  member_left: {
    group: "nodes",
    tone: "idle",
    say: ({ node }) => [{ node }, " shut down"],
  },
  member_sleeping: {
    group: "nodes",
    tone: "idle",
    say: ({ node }) => [{ node }, " went to sleep"],
  },
  join_requested: {
    group: "pairing",
    tone: "active",
    say: ({ name, code }, origin) => [
      `Join request from ${name} on `,
      { node: origin },
      `, code ${code}`,
    ],
  },
  join_refused: {
    group: "pairing",
    tone: "idle",
    say: ({ node }, origin) => [{ node: origin }, " declined the request of ", { node }],
  },
  invite_created: {
    group: "pairing",
    tone: "active",
    say: ({ role }, origin) => [
      { node: origin },
      ` created an invite for one ${ROLES[role].label.toLowerCase()}`,
    ],
  },
  agent_handed_over: {
    group: "placement",
    tone: "moving",
    say: ({ name, to }, origin) => [
      { agent: name },
      " moved from ",
      { node: origin },
      " to ",
      { node: to },
    ],
  },
  hand_over_failed: {
    group: "placement",
    tone: "warn",
    say: ({ name, to, reason }, origin) => [
      { agent: name },
      " could not move from ",
      { node: origin },
      " to ",
      { node: to },
      `: ${reason}`,
    ],
  },
  state_restored: {
    group: "placement",
    tone: "ok",
    say: ({ name, keeper }, origin) => [
      { agent: name },
      " restored on ",
      { node: origin },
      " from the copy on ",
      { node: keeper },
    ],
  },
  state_lost: {
    group: "placement",
    tone: "bad",
    say: ({ name, keeper }, origin) => [
      { agent: name },
      " restarted without its state on ",
      { node: origin },
      ": no connection to the copy on ",
      { node: keeper },
    ],
  },
  node_cordoned: {
    group: "nodes",
    tone: "active",
    say: ({ node, cordoned }, origin) => [
      { node: origin },
      cordoned ? " cordoned " : " uncordoned ",
      { node },
    ],
  },
  placement_frozen: {
    group: "placement",
    tone: "active",
    say: ({ frozen }, origin) => [
      { node: origin },
      frozen ? " froze the placement of agents" : " resumed the placement of agents",
    ],
  },
  drain_requested: {
    group: "nodes",
    tone: "active",
    say: ({ node }, origin) => [{ node: origin }, " started to drain ", { node }],
  },
  drained: {
    group: "nodes",
    tone: "ok",
    say: ({ moved }, origin) => [{ node: origin }, ` drained: ${moved} agents moved`],
  },
  rebalance_set: {
    group: "placement",
    tone: "active",
    say: ({ phase, moves }, origin) => [
      { node: origin },
      ` set the rebalance of ${moves} moves to ${PLAN[phase]}`,
    ],
  },
  agent_start_requested: {
    group: "agents",
    tone: "active",
    say: ({ name }, origin) => [{ node: origin }, " started ", { agent: name }],
  },
  agent_stop_requested: {
    group: "agents",
    tone: "idle",
    say: ({ name }, origin) => [{ node: origin }, " stopped ", { agent: name }],
  },
  agent_restart_requested: {
    group: "agents",
    tone: "active",
    say: ({ name }, origin) => [{ node: origin }, " restarted ", { agent: name }],
  },
  agent_move_requested: {
    group: "placement",
    tone: "active",
    say: ({ name, to }, origin) => [
      { node: origin },
      " requested a move of ",
      { agent: name },
      " to ",
      { node: to },
    ],
  },
  agent_removed: {
    group: "agents",
    tone: "idle",
    say: ({ name }, origin) => [{ node: origin }, " removed ", { agent: name }],
  },
  agent_placed: {
    group: "placement",
    tone: "moving",
    say: ({ name, reason }, origin) => [
      { agent: name },
      " scheduled on ",
      { node: origin },
      `: ${PLACED[reason]}`,
    ],
  },
  agent_started: {
    group: "agents",
    tone: "ok",
    say: ({ name }, origin) => [{ agent: name }, " runs on ", { node: origin }],
  },
  agent_exited: {
    group: "agents",
    tone: "warn",
    say: (fact, origin) => [
      { agent: fact.name },
      fact.reason.kind === "cannot_run" ? " cannot run on " : " stopped on ",
      { node: origin },
      exitWords(fact),
    ],
  },
  claim_lost: {
    group: "placement",
    tone: "warn",
    say: ({ name, winner, reason }, origin) => [
      { node: origin },
      " stopped its duplicate of ",
      { agent: name },
      ", which stays on ",
      { node: winner },
      `: ${PRECEDENCES[reason]}`,
    ],
  },
  namespace_set: {
    group: "placement",
    tone: "idle",
    say: ({ namespace, backend }, origin) => [
      { node: origin },
      ` set the namespace ${namespace} to ${BACKENDS[backend]}`,
    ],
  },
  namespace_cleaned: {
    group: "placement",
    tone: "warn",
    say: ({ namespace }, origin) => [
      { node: origin },
      ` removed all names and agents of ${namespace}`,
    ],
  },
  setting_changed: {
    group: "settings",
    tone: "active",
    say: ({ key, layer, node, old, new: fresh }, origin) => [
      { node: origin },
      fresh === null ? ` unset ${key}` : ` set ${key} to ${fresh}`,
      ...(layer === "runtime"
        ? [" here until restart"]
        : node === null
          ? [" for all nodes"]
          : [" for ", { node }]),
      old === null ? "" : ` (was ${old})`,
    ],
  },
  settings_queued: {
    group: "settings",
    tone: "moving",
    say: ({ change }, origin) => [
      { node: origin },
      ` queued a change until a majority is reachable: ${change}`,
    ],
  },
  settings_dropped: {
    group: "settings",
    tone: "warn",
    say: ({ change, reason }, origin) => [
      { node: origin },
      ` dropped a queued change: ${change}; ${reason}`,
    ],
  },
  store_quarantined: {
    group: "nodes",
    tone: "warn",
    say: ({ path }, origin) => [
      { node: origin },
      ` quarantined a damaged store as ${path}; other nodes restore it`,
    ],
  },
  events_lost: {
    group: "nodes",
    tone: "bad",
    say: ({ from, to }, origin) => [
      { node: origin },
      ` lost its disk and its unreplicated events from ${count(from)} to ${count(to)}`,
    ],
  },
  group_recovered: {
    group: "nodes",
    tone: "warn",
    say: ({ revision }, origin) => [
      { node: origin },
      ` forced a recovery with ${count(revision)} changes`,
    ],
  },
  lease_granted: { group: "agreement", tone: "active", say: taken },
  lease_ended: { group: "agreement", tone: "idle", say: left },
  barrier_ended: { group: "agreement", tone: "idle", say: barrierEnded },
  counter_created: {
    group: "agreement",
    tone: "idle",
    say: ({ counter }) => [`Counter ${counter} created`],
  },
  counter_removed: {
    group: "agreement",
    tone: "idle",
    say: ({ counter, value }) => [`Counter ${counter} removed at ${value}`],
  },
  variable_changed: { group: "agreement", tone: "active", say: variableChanged },
  question_settled: {
    group: "agreement",
    tone: "active",
    say: ({ question, answer }) => [`Decision on ${question}: ${answer}`],
  },
  question_reopened: {
    group: "agreement",
    tone: "warn",
    say: ({ question, answer }) => [`Decision on ${question} reopened (was ${answer})`],
  },
  changes_omitted: { group: "agreement", tone: "warn", say: omitted },
  clock_ahead: {
    group: "nodes",
    tone: "warn",
    say: ({ node }, origin) => ["The clock of ", { node }, " is ahead, reports ", { node: origin }],
  },
  breaker_changed: { group: "agents", tone: "warn", say: breakerChanged },
  rate_reset: { group: "settings", tone: "idle", say: rateReset },
  counter_changed: { group: "applications", tone: "idle", say: counterChanged },
  variable_written: { group: "applications", tone: "idle", say: variableWritten },
  events_omitted: { group: "nodes", tone: "warn", say: eventsOmitted },
  cluster_entered: { group: "pairing", tone: "ok", say: clusterEntered },
  credits_issued: { group: "market", tone: "active", say: creditsIssued },
  agent_unpaid: { group: "market", tone: "warn", say: agentUnpaid },
  auction_opened: { group: "market", tone: "active", say: auctionOpened },
  auction_closed: { group: "market", tone: "ok", say: auctionClosed },
  auction_cancelled: { group: "market", tone: "idle", say: auctionCancelled },
  session_started: { group: "sessions", tone: "active", say: sessionStarted },
  session_ended: { group: "sessions", tone: "ok", say: sessionEnded },
  agent_conflicted: { group: "pairing", tone: "warn", say: agentConflicted },
  alert_raised: { group: "alerts", tone: "bad", say: alertRaised },
  alert_cleared: { group: "alerts", tone: "ok", say: alertCleared },
  alert_muted: { group: "alerts", tone: "idle", say: alertMuted },
  alert_unmuted: { group: "alerts", tone: "idle", say: alertUnmuted },
  alert_acknowledged: { group: "alerts", tone: "active", say: alertAcknowledged },
  secret_set: {
    group: "settings",
    tone: "idle",
    say: ({ name }, origin) => [{ node: origin }, ` set the secret ${name}`],
  },
  secret_removed: {
    group: "settings",
    tone: "idle",
    say: ({ name }, origin) => [{ node: origin }, ` removed the secret ${name}`],
  },
  schedule_failed: { group: "schedules", tone: "bad", say: scheduleFailed },
  schedule_missed: { group: "schedules", tone: "warn", say: scheduleMissed },
  workflow_done: { group: "workflows", tone: "ok", say: workflowDone },
  workflow_failed: { group: "workflows", tone: "bad", say: workflowFailed },
  data_restored: {
    group: "placement",
    tone: "warn",
    say: ({ name, node, age_ms }, origin) => [
      { agent: name },
      " continues on ",
      { node: origin },
      ` with its data as of ${span(age_ms)} earlier, copied on `,
      { node },
    ],
  },
  data_conflicted: {
    group: "placement",
    tone: "warn",
    say: ({ name }, origin) => [
      { node: origin },
      " keeps changes without which ",
      { agent: name },
      " continued",
    ],
  },
  data_discarded: {
    group: "placement",
    tone: "idle",
    say: ({ name }, origin) => [{ node: origin }, " discarded a snapshot of ", { agent: name }],
  },
  data_loss_accepted: {
    group: "placement",
    tone: "warn",
    say: ({ name, node }, origin) => [
      { node: origin },
      " let ",
      { agent: name },
      " continue without the data on ",
      { node },
    ],
  },
  person_asked: { group: "sessions", tone: "active", say: personAsked },
  person_answered: { group: "sessions", tone: "ok", say: personAnswered },
  reported: {
    group: "applications",
    tone: "idle",
    say: ({ type, body, source }) => [
      ...(source === undefined ? [] : [{ agent: source }, ": "]),
      `${type}${brief(body)}`,
    ],
  },
} as const satisfies { [K in EventKind["kind"]]: Speech<K> };

function brief(body: Record<string, unknown>): string {
  const text = JSON.stringify(body);
  return text === "{}" ? "" : `  ${shortened(text)}`;
}

/** A kind that this panel does not know, because the node is newer: its name and its fields. */
const PLAIN: Speech<EventKind["kind"]> = {
  group: "nodes",
  tone: "idle",
  say: ({ kind, ...fields }, origin) => [{ node: origin }, `: ${kindWord(kind)}${brief(fields)}`],
};

function speech(kind: EventKind["kind"]): Speech<EventKind["kind"]> {
  return Object.hasOwn(SPEECH, kind) ? (SPEECH[kind] as Speech<EventKind["kind"]>) : PLAIN;
}

export const FACT_KINDS = Object.keys(SPEECH) as EventKind["kind"][];

/** `agent_move_requested` → `agent move requested`. */
export function kindWord(kind: EventKind["kind"]): string {
  return kind.replaceAll("_", " ");
}

export const eventKey = ({ origin, seq }: EventRecord): string => `${origin}-${seq}`;

/** What events are sorted by: the type that an application gave, or the kind that Covey saw. */
export function factKey(fact: EventKind): string {
  return fact.kind === "reported" ? fact.type : fact.kind;
}

/** What an event belongs to: as an application said, or the primitive that changed. */
export function correlationOf(fact: EventKind): string | undefined {
  switch (fact.kind) {
    case "reported":
      return fact.correlation;
    case "lease_granted":
    case "lease_ended":
      return fact.lock.name;
    case "barrier_ended":
      return fact.barrier;
    case "counter_created":
    case "counter_removed":
      return fact.counter;
    case "variable_changed":
      return fact.variable;
    case "question_settled":
    case "question_reopened":
      return fact.question;
    case "session_started":
    case "session_ended":
      return `session/${fact.session}`;
    case "person_asked":
    case "person_answered":
      return `question/${fact.question}`;
    case "changes_omitted":
      return fact.name ?? undefined;
    case "auction_opened":
    case "auction_closed":
    case "auction_cancelled":
      return `auction/${fact.auction}`;
    case "agent_unpaid":
      return fact.name;
    case "credits_issued":
      return "ledger";
    case "schedule_failed":
    case "schedule_missed":
      return fact.schedule;
    case "workflow_done":
    case "workflow_failed":
      return fact.workflow;
    default:
      return undefined;
  }
}

/** Whether every node knows of it by itself, as the cluster agreed on it. */
export function isAgreed(fact: EventKind): boolean {
  const group = factGroup(fact.kind);
  return ["agreement", "market", "schedules", "sessions", "workflows"].includes(group);
}

/** Source of an event. */
export function seenBy({ origin, fact }: EventRecord, nodeName: (id: string) => string): string {
  return isAgreed(fact) ? "All nodes" : nodeName(origin);
}

/** What an event is called: the type that an application gave it, or the kind that Covey saw. */
export function factWord(fact: EventKind): string {
  return fact.kind === "reported" ? fact.type : kindWord(fact.kind);
}

export function sentence(event: EventRecord): Part[] {
  return [...onceSentence(event), ...repeats(event)];
}

/** A sentence as text. */
export function partsText(parts: readonly Part[], nodeName: (id: string) => string): string {
  const words = parts.map((part) => {
    if (typeof part === "string") return part;
    return "node" in part ? nodeName(part.node) : part.agent;
  });
  return words.join("");
}

/** The sentence without how often it happened. */
export function onceSentence(event: EventRecord): Part[] {
  return speech(event.fact.kind).say(event.fact, event.origin);
}

/** Number of occurrences, or the delay of a single one that was recorded later than it happened. */
function repeats({ fact: { times, since, names }, stamp }: EventRecord): Part[] {
  if (times === undefined) return [];
  const ago = span(stamp.wall - (since ?? stamp.wall));
  if (times === 1) return [` (${ago} earlier)`];
  const whom = names === undefined ? "" : `, ${count(names.length)} agents`;
  return [` (${count(times)} times in ${ago}${whom})`];
}

/** The event for each of its agents, if it stands for several. */
export function eachAgent(event: EventRecord): EventRecord[] {
  const { names, ...fact } = event.fact;
  if (names === undefined) return [event];
  const factOf = (name: string) => ({ ...fact, name }) as EventKind;
  return names.map((name) => ({ ...event, fact: factOf(name) }));
}

export function factGroup(kind: EventKind["kind"]): FactGroup {
  return speech(kind).group;
}

/** How serious it is; the end of an agent depends on why. */
export function factTone(fact: EventKind): Tone {
  if (fact.kind === "agent_exited") {
    if (fact.next === "failed") return "bad";
    if (fact.reason.kind === "stopped") return "idle";
    if (fact.reason.kind === "exited" && fact.reason.code === 0) return "idle";
  }
  if (fact.kind === "alert_raised" && fact.severity !== "critical") return "warn";
  return speech(fact.kind).tone;
}

/** The nodes and agents that an event speaks of. */
export function mentions(event: EventRecord): { nodes: string[]; agents: string[] } {
  const parts = sentence(event).filter((part) => typeof part !== "string");
  return {
    nodes: [
      ...(isAgreed(event.fact) ? [] : [event.origin]),
      ...parts.flatMap((part) => ("node" in part && part.node !== event.origin ? [part.node] : [])),
    ],
    agents: event.fact.names ?? parts.flatMap((part) => ("agent" in part ? [part.agent] : [])),
  };
}
