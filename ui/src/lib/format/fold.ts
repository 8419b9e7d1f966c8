// Folding of events: events with one cause become one line with a count.

import type { EventRecord, EventView, Sentence, SentencePart } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { ruleKey, subjectKey } from "./alert";
import { eachAgent, eventKey, eventLabel, eventSentence, eventTone } from "./event";
import { count } from "./number";
import { span } from "./time";
import { grouped, listed, several } from "./text";

/** One event, or several of one cause. */
export type Fold = {
  /** Stays the same as events are added. */
  key: string;
  /** Newest first; never empty. */
  events: readonly [EventView, ...EventView[]];
};

/** Display form of a fold. */
export type Line = { tone: Tone; label: string; parts: Sentence };

/**
 * Maximum gap between events of one cause. A node is declared down within seconds, and duplicates
 * are found as soon as it returns.
 */
const PAUSE_MS = 60_000;
/** Maximum gap between agents that count as started together. */
const START_GAP_MS = 5_000;

/** Wraps a single event. */
export const foldOf = (event: EventView): Fold => ({ key: eventKey(event), events: [event] });

/** Folds `events`, newest first, into at most `most` lines. */
export function foldEvents(events: Iterable<EventView>, most = Infinity): Fold[] {
  const bursts: Burst[] = [];
  const open = new Map<string, Burst>();
  /** Bursts with a failure, by the agent that failed. Earlier events belong to the failure. */
  const failures = new Map<string | null, Burst>();
  for (const event of events) {
    const topic = topicOf(event);
    const failure = topic === "agents" ? failures.get(agentOf(event)) : undefined;
    let burst = [failure, open.get(topic)].find((burst) => burst && isNear(burst, event));
    if (burst) {
      burst.push(event);
    } else {
      if (bursts.length >= most) break;
      burst = [event];
      open.set(topic, burst);
      bursts.push(burst);
    }
    if (topic === "failed") {
      for (const each of eachAgent(event)) failures.set(agentOf(each), burst);
    }
  }
  return bursts
    .flatMap(splitBurst)
    .sort((a, b) => b.events[0].stamp.wall - a.events[0].stamp.wall)
    .slice(0, most);
}

type Burst = [EventView, ...EventView[]];

function isNear(burst: Burst, event: EventRecord): boolean {
  const last = burst.at(-1) ?? burst[0];
  return last.stamp.wall - event.stamp.wall <= PAUSE_MS;
}

/** Agent of an event; null if the event is about several, or none. */
const agentOf = ({ fact }: EventRecord): string | null =>
  fact.names === undefined && "name" in fact ? fact.name : null;

/** Maximum number of agents with a line each, and of computers named in one line. */
const FEW = 3;

/**
 * Splits a burst into the events of an outage or failure, and the unrelated events of other agents.
 */
function splitBurst(burst: Burst): Fold[] {
  if (!isAboutAgents(burst[0])) return [folded(burst)];
  const agents = byAgent(burst);
  const struck = new Set(agents.filter((own) => own.some(isDisruption)).flat());
  const parts: Burst[] = [];
  let outage: Burst | undefined;
  let last: Burst | undefined;
  for (const event of burst) {
    const struckToo = struck.has(event);
    const open = struckToo ? outage : last;
    const before = open?.at(-1)?.stamp.wall ?? Infinity;
    if (open && (struckToo || before - event.stamp.wall <= START_GAP_MS)) {
      open.push(event);
      continue;
    }
    const fresh: Burst = [event];
    parts.push(fresh);
    if (struckToo) outage = fresh;
    else last = fresh;
  }
  return parts.flatMap((part) => {
    const own = byAgent(part);
    const shared = part.some(({ fact }) => fact.names !== undefined);
    return own.length <= FEW && !shared ? own.map(folded) : [folded(part)];
  });
}

/** Returns `true` for the effect of an outage on an agent, and for a failure. */
const isDisruption = ({ fact }: EventRecord): boolean =>
  fact.kind === "claim_lost" ||
  (fact.kind === "agent_placed" && fact.reason === "node_down") ||
  (fact.kind === "agent_exited" && fact.next === "failed");

function folded(events: Burst): Fold {
  if (events.length === 1) return foldOf(events[0]);
  // The oldest event gives the key, because it does not change.
  return { key: `fold-${eventKey(events.at(-1) ?? events[0])}`, events };
}

/** Groups events by agent. Every event about an agent has a name. */
const byAgent = (events: readonly EventView[]): Burst[] => [
  ...grouped(events.flatMap(eachAgent), ({ fact }) => ("name" in fact ? fact.name : null)).values(),
];

const isAboutAgents = (event: EventRecord) => ["agents", "failed"].includes(topicOf(event));

/** Returns the key by which events are folded. */
function topicOf({ origin, fact }: EventRecord): string {
  switch (fact.kind) {
    case "member_up":
    case "member_suspected":
    case "member_down":
      return "connection";
    case "alert_raised":
    case "alert_cleared":
      if (fact.rule === "node_lost" || fact.rule === "no_quorum") return "connection";
      return `${fact.kind} ${ruleKey(fact.rule)}`;
    case "agent_exited":
      return fact.next === "failed" ? "failed" : "agents";
    case "agent_start_requested":
    case "agent_placed":
    case "agent_started":
    case "claim_lost":
      return "agents";
    case "reported":
      return `${origin} ${fact.type}`;
    case "node_started":
      return `${fact.kind} ${fact.version}`;
    default:
      return JSON.stringify([origin, { ...fact, times: undefined, since: undefined }]);
  }
}

/** Returns the line for a fold. */
export function lineOf({ events }: Fold): Line {
  const [newest] = events;
  const { fact } = newest;
  const line = singleLine(newest);
  if (events.length === 1 && fact.names === undefined) return line;
  if (topicOf(newest) === "connection") return connection(newest, events);
  if (fact.kind === "alert_raised" || fact.kind === "alert_cleared") {
    const subjects = subjectsOf(events);
    if (subjects.length > 1) {
      // The sentence of an alert is its title, its subject, and then its value.
      const title = newest.sentence.slice(0, 1);
      const noun = "node" in fact.subject ? "computer" : Object.keys(fact.subject).join();
      return { ...line, parts: [...title, ...several(subjects, noun)] };
    }
  }
  if (fact.kind === "node_started") {
    const nodes = [...new Set(events.map(({ origin }) => origin))];
    const names = listed(nodes.map((node): SentencePart => ({ node })));
    const subject = nodes.length > FEW ? [`${count(nodes.length)} computers`] : names;
    if (nodes.length > 1)
      return { ...line, parts: [...subject, ` started, version ${fact.version}`] };
  }
  if (!isAboutAgents(newest)) {
    const what = fact.kind === "reported" ? [fact.type] : newest.sentence;
    return { ...line, parts: [...what, ` (${count(timesOf(events))} times)`] };
  }
  const agents = byAgent(events);
  return agents.length === 1 ? line : crowdLine(topicOf(newest) === "failed", agents);
}

function singleLine(event: EventView): Line {
  return { tone: eventTone(event), label: eventLabel(event), parts: eventSentence(event) };
}

/** Nodes, agents or schedules of alerts, each once. */
function subjectsOf(events: readonly EventRecord[]): SentencePart[] {
  const all = events.flatMap(({ fact }) =>
    fact.kind === "alert_raised" || fact.kind === "alert_cleared" ? [fact.subject] : [],
  );
  return [...grouped(all, subjectKey).values()].flatMap(([subject]) =>
    "cluster" in subject ? [] : [subject],
  );
}

/** Counts the occurrences that `events` stand for. */
const timesOf = (events: readonly EventRecord[]) =>
  events.reduce((times, { fact }) => times + (fact.times ?? 1), 0);

/** Many agents in one line. */
function crowdLine(failed: boolean, agents: readonly Burst[]): Line {
  const having = (test: (event: EventRecord) => boolean) =>
    agents.filter((own) => own.some(test)).length;
  const all = `${count(agents.length)} agents`;
  if (failed) return { tone: "bad", label: "Failed", parts: [`${all} keep crashing`] };
  const twice = having(({ fact }) => fact.kind === "claim_lost");
  if (twice > 0) {
    const text = `${count(twice)} agents ran twice during a network split. Duplicates were stopped.`;
    return { tone: "idle", label: "Resolved", parts: [text] };
  }
  const moved = having(({ fact }) => fact.kind === "agent_placed" && fact.reason === "node_down");
  if (moved > 0) {
    const text = `${count(moved)} agents restarted on other computers: theirs went offline`;
    return { tone: "moving", label: "Moved", parts: [text] };
  }
  const started = agents.filter(([{ fact }]) => fact.kind === "agent_started").length;
  const stopped = agents.filter(([{ fact }]) => fact.kind === "agent_exited").length;
  const tone = started + stopped < agents.length ? "moving" : "ok";
  if (started === agents.length) return { tone, label: "Started", parts: [`${all} started`] };
  if (stopped === agents.length)
    return { tone: "idle", label: "Stopped", parts: [`${all} stopped`] };
  const outcomes = [
    { label: "started", many: started },
    { label: "stopped", many: stopped },
    { label: "starting", many: agents.length - started - stopped },
  ];
  const found = outcomes.filter(({ many }) => many > 0);
  const text = found.map(({ label, many }) => `${count(many)} ${label}`).join(", ");
  return { tone, label: "Changed", parts: [`${all}: ${text}`] };
}

/**
 * Returns one line for all reports of an outage, naming their common node, if any. The line states
 * the past, and not the current state: repeats are recorded minutes later.
 */
function connection(newest: EventView, events: readonly EventRecord[]): Line {
  const reports: { by: string; of: string }[] = [];
  const up = new Set<string>();
  let lost = false;
  let often = 1;
  let from = newest.stamp.wall;
  let until: number | undefined;
  for (const { origin, fact, stamp } of events) {
    if (fact.kind === "member_up") {
      // Events are newest first: a node that went down again later does not count as up.
      if (!reports.some(({ by, of }) => by === origin && of === fact.node)) up.add(fact.node);
      until ??= stamp.wall;
    } else if (fact.kind === "member_down" || fact.kind === "member_suspected") {
      lost ||= fact.kind === "member_down";
      reports.push({ by: origin, of: fact.node });
      often = Math.max(often, fact.times ?? 1);
      from = Math.min(from, fact.since ?? stamp.wall);
    } else if (fact.kind === "alert_raised") {
      lost ||= fact.rule === "node_lost";
    }
  }
  const [first] = reports;
  if (first === undefined) {
    if (up.size === 0) return singleLine(newest);
    const nodes = [...up].map((node): SentencePart => ({ node }));
    const are = up.size === 1 ? " is online" : " are online";
    return { tone: "ok", label: "Online", parts: [...listed(nodes), are] };
  }
  const back = until !== undefined && reports.every(({ of }) => up.has(of));
  const once = back && until !== undefined ? ` for ${span(until - from)}` : "";
  const time = often > 1 ? ` ${count(often)} times` : once;
  const mark = back
    ? ({ tone: "idle", label: "Resolved" } as const)
    : ({ tone: lost ? "bad" : "warn", label: "Offline" } as const);
  const subjects = new Set(reports.map(({ of }) => of));
  const common = [first.of, first.by].filter((node) =>
    reports.every(({ by, of }) => by === node || of === node),
  );
  const [node] = common;
  let parts: Sentence;
  if (node === undefined) {
    parts = [`The network was split${time}`];
  } else if (common.length === 2 && subjects.size === 2) {
    parts = [
      ...listed(common.map((node): SentencePart => ({ node }))),
      ` were disconnected${time}`,
    ];
  } else {
    const state = lost ? (subjects.has(node) ? "offline" : "cut off") : "slow to respond";
    parts = [
      { node },
      time === "" && state === "offline" ? " went offline" : ` was ${state}${time}`,
    ];
  }
  return { ...mark, parts };
}
