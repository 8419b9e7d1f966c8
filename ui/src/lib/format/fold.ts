// Folding of events: events with one cause become one line with a count.

import type { EventKind, EventRecord, EventView, Sentence, SentencePart } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import {
  splitByAgent,
  eventCategory,
  eventKey,
  eventLabel,
  eventSentence,
  eventTone,
} from "./event";
import { count } from "./number";
import { findStories, isDuring, type Story, storySentence } from "./story";
import { span } from "./time";
import { groupBy, joinList } from "./text";

/** One event, or several events with a common cause. */
export type Fold = {
  /** Identifier that stays the same when newer events join the fold. */
  key: string;
  /** Newest first, except that a story begins with its moves; never empty. */
  events: readonly [EventView, ...EventView[]];
};

/** Display form of a fold. */
export type Line = { tone: Tone; label: string; parts: Sentence };

/**
 * Maximum gap between events of one cause. A node is declared down within seconds, and duplicates
 * are found as soon as it returns.
 */
const MAX_GAP_MS = 60_000;
/** Maximum gap between agents that count as started together. */
const START_GAP_MS = 5_000;

/** Wraps a single event. */
export const foldOf = (event: EventView): Fold => ({ key: eventKey(event), events: [event] });

/** Folds `events`, newest first, into at most `maxLines` lines. */
export function foldEvents(events: Iterable<EventView>, maxLines = Infinity): Fold[] {
  const { stories, rest } = findStories([...events]);
  // Each story may take over the burst of its outage.
  const bursts = findBursts(rest, maxLines + stories.length).filter((burst) => {
    const story = stories.find((story) => isOutageOf(story, burst));
    story?.steps.push(...burst);
    return story === undefined;
  });
  return [...stories.map(storyFold), ...bursts.flatMap(splitBurst)]
    .sort((a, b) => b.events[0].stamp.wall - a.events[0].stamp.wall)
    .slice(0, maxLines);
}

/** Kinds of events that concern programs or the administration of Covey rather than its users. */
const ROUTINE_KINDS: ReadonlySet<EventKind["kind"]> = new Set([
  "breaker_changed",
  "credits_issued",
  "events_omitted",
  "invite_created",
  "join_requested",
  "namespace_set",
  "node_started",
  "person_asked",
  "problem_dismissed",
  "problem_restored",
  "rate_reset",
  "setting_changed",
  "state_restored",
] as const);

/** Time for which later events do not displace the end of an auction or a session. */
const OUTCOME_DISPLAY_MS = 3_600_000;

/**
 * Folds like {@link foldEvents}, but only the events that a person wants to hear of. Recent ends of
 * auctions and sessions take precedence on up to half of the lines.
 */
export function foldNotable(events: readonly EventView[], maxLines: number): Fold[] {
  const isRoutine = (event: EventView) =>
    ROUTINE_KINDS.has(event.payload.kind) ||
    ["Application", "Consensus"].includes(eventCategory(event));
  const hasKind = ({ events }: Fold, kind: EventKind["kind"]) =>
    events.some(({ payload }) => payload.kind === kind);
  const isHiccup = (fold: Fold) =>
    hasKind(fold, "member_suspected") && !hasKind(fold, "member_down");
  const folds = foldEvents(events.filter((event) => !isRoutine(event))).filter(
    (fold) => !isHiccup(fold),
  );
  const since = (events[0]?.stamp.wall ?? 0) - OUTCOME_DISPLAY_MS;
  const outcomes = folds
    .filter((fold) => hasKind(fold, "auction_closed") || hasKind(fold, "session_ended"))
    .filter((fold) => fold.events[0].stamp.wall >= since)
    .slice(0, Math.floor(maxLines / 2));
  const shown = new Set([...new Set([...outcomes, ...folds])].slice(0, maxLines));
  return folds.filter((fold) => shown.has(fold));
}

function storyFold({ moves, steps }: Story): Fold {
  return { key: `story-${eventKey(moves.at(-1) ?? moves[0])}`, events: [...moves, ...steps] };
}

/**
 * Returns `true` if a burst reports only the loss that the story begins with. After the return of
 * the computer, the burst is a separate line with the length of the outage.
 */
function isOutageOf(story: Story, burst: Burst): boolean {
  if (topicOf(burst[0]) !== "connection") return false;
  const isAboutLoss = ({ payload }: EventView) =>
    payload.kind === "member_down" || payload.kind === "member_suspected"
      ? payload.node === story.from
      : payload.kind === "problem_opened" &&
        (!("node" in payload.subject) || payload.subject.node === story.from);
  return burst.every(isAboutLoss) && burst.some((event) => isDuring(story, event));
}

/** Groups `events`, newest first, into at most `maxBursts` bursts. */
function findBursts(events: readonly EventView[], maxBursts: number): Burst[] {
  const bursts: Burst[] = [];
  const openBursts = new Map<string, Burst>();
  /**
   * Bursts that contain a failure, by failed agent. Earlier events of that agent join this burst.
   */
  const failures = new Map<string | null, Burst>();
  for (const event of events) {
    const topic = topicOf(event);
    const failure = topic === "agents" ? failures.get(agentOf(event)) : undefined;
    let burst = [failure, openBursts.get(topic)].find(
      (burst) => burst && isWithinGap(burst, event),
    );
    if (burst) {
      burst.push(event);
    } else {
      if (bursts.length >= maxBursts) break;
      burst = [event];
      openBursts.set(topic, burst);
      bursts.push(burst);
    }
    if (topic === "failed") {
      for (const agentEvent of splitByAgent(event)) failures.set(agentOf(agentEvent), burst);
    }
  }
  return bursts;
}

/** Events of one topic in close succession, newest first. */
type Burst = [EventView, ...EventView[]];

function isWithinGap(burst: Burst, event: EventRecord): boolean {
  const last = burst.at(-1) ?? burst[0];
  return last.stamp.wall - event.stamp.wall <= MAX_GAP_MS;
}

/** Agent of an event; null if the event is about several, or none. */
const agentOf = ({ payload }: EventRecord): string | null =>
  payload.names === undefined && "name" in payload ? payload.name : null;

/** Maximum number of agents that get a line each, and of computers that one line names. */
const MAX_NAMED = 3;

/**
 * Splits a burst about agents into folds. Agents affected by an outage or failure share one part;
 * the remaining events are split at gaps above `START_GAP_MS`. A part with few agents yields one
 * fold per agent.
 */
function splitBurst(burst: Burst): Fold[] {
  if (!isAboutAgents(burst[0])) return [toFold(burst)];
  const agentsOf = (event: EventView) => splitByAgent(event).map(agentOf);
  const disruptedAgents = new Set(burst.filter(isDisruption).flatMap(agentsOf));
  const parts: Burst[] = [];
  let outage: Burst | undefined;
  let unrelated: Burst | undefined;
  for (const event of burst) {
    const isDisrupted = agentsOf(event).some((name) => disruptedAgents.has(name));
    const target = isDisrupted ? outage : unrelated;
    const previousTime = target?.at(-1)?.stamp.wall ?? Infinity;
    if (target && (isDisrupted || previousTime - event.stamp.wall <= START_GAP_MS)) {
      target.push(event);
      continue;
    }
    const newBurst: Burst = [event];
    parts.push(newBurst);
    if (isDisrupted) outage = newBurst;
    else unrelated = newBurst;
  }
  return parts.flatMap((part) => {
    const agentBursts = byAgent(part);
    const hasGroupEvent = part.some(({ payload }) => payload.names !== undefined);
    return agentBursts.length <= MAX_NAMED && !hasGroupEvent
      ? agentBursts.map(toFold)
      : [toFold(part)];
  });
}

/** Returns `true` if an event reports the failure of an agent, or the effect of an outage on it. */
const isDisruption = ({ payload }: EventRecord): boolean =>
  payload.kind === "claim_lost" ||
  (payload.kind === "agent_placed" && payload.reason === "node_down") ||
  (payload.kind === "agent_exited" && payload.next === "failed");

function toFold(events: Burst): Fold {
  if (events.length === 1) return foldOf(events[0]);
  // The key derives from the oldest event, which stays the same as newer events join.
  return { key: `fold-${eventKey(events.at(-1) ?? events[0])}`, events };
}

/** Groups events by agent. Every event about an agent has a name. */
const byAgent = (events: readonly EventView[]): Burst[] => [
  ...groupBy(events.flatMap(splitByAgent), ({ payload }) =>
    "name" in payload ? payload.name : null,
  ).values(),
];

const isAboutAgents = (event: EventRecord) => ["agents", "failed"].includes(topicOf(event));

/** Returns the key by which events are folded. */
function topicOf({ origin, payload }: EventRecord): string {
  switch (payload.kind) {
    case "member_up":
    case "member_suspected":
    case "member_down":
      return "connection";
    case "problem_opened":
    case "problem_ended":
      // A second sentence is the verdict about lost data, which needs a line of its own.
      if (payload.kind === "problem_ended" && payload.text.includes(". ")) return payload.text;
      if (payload.rule === "node_lost" || payload.rule === "no_quorum") return "connection";
      return JSON.stringify([payload.kind, payload.rule, payload.subject]);
    case "agent_exited":
      return payload.next === "failed" ? "failed" : "agents";
    case "agent_start_requested":
    case "agent_placed":
    case "agent_started":
    case "claim_lost":
      return "agents";
    case "reported":
      return `${origin} ${payload.type}`;
    case "node_started":
      return `${payload.kind} ${payload.version}`;
    default:
      return JSON.stringify([origin, { ...payload, times: undefined, since: undefined }]);
  }
}

/** Returns the line for a fold. */
export function lineOf({ events }: Fold): Line {
  const [newest] = events;
  const { payload } = newest;
  if (payload.kind === "agent_moved") {
    return { tone: "moving", label: "Moved", parts: storySentence(events) };
  }
  const line = singleLine(newest);
  if (events.length === 1 && payload.names === undefined) return line;
  if (topicOf(newest) === "connection") return connectionLine(newest, events);
  if (payload.kind === "node_started") {
    const nodes = [...new Set(events.map(({ origin }) => origin))];
    const names = joinList(nodes.map((node): SentencePart => ({ node })));
    const subject = nodes.length > MAX_NAMED ? [`${count(nodes.length)} computers`] : names;
    if (nodes.length > 1)
      return { ...line, parts: [...subject, ` started, version ${payload.version}`] };
  }
  if (!isAboutAgents(newest)) {
    const description = payload.kind === "reported" ? [payload.type] : newest.sentence;
    return { ...line, parts: [...description, ` (${count(countOccurrences(events))} times)`] };
  }
  const agents = byAgent(events);
  return agents.length === 1 ? line : summarizeAgents(topicOf(newest) === "failed", agents);
}

/** Returns the tones by which a filter finds a fold. A story is also found by its cause. */
export function tonesOf(fold: Fold): Tone[] {
  const isStory = fold.events[0].payload.kind === "agent_moved";
  return [lineOf(fold).tone, ...(isStory ? fold.events.map(eventTone) : [])];
}

function singleLine(event: EventView): Line {
  return { tone: eventTone(event), label: eventLabel(event), parts: eventSentence(event) };
}

/** Counts the occurrences that `events` stand for. */
const countOccurrences = (events: readonly EventRecord[]) =>
  events.reduce((times, { payload }) => times + (payload.times ?? 1), 0);

/** Summarizes the events of many agents in one line. `agents` holds one burst per agent. */
function summarizeAgents(failed: boolean, agents: readonly Burst[]): Line {
  const countAgentsWith = (test: (event: EventRecord) => boolean) =>
    agents.filter((agentEvents) => agentEvents.some(test)).length;
  const agentsText = `${count(agents.length)} agents`;
  if (failed) return { tone: "bad", label: "Failed", parts: [`${agentsText} keep crashing`] };
  const duplicateCount = countAgentsWith(({ payload }) => payload.kind === "claim_lost");
  if (duplicateCount > 0) {
    const text = `${count(duplicateCount)} agents ran twice during a network split. Duplicates were stopped.`;
    return { tone: "idle", label: "Resolved", parts: [text] };
  }
  const movedCount = countAgentsWith(
    ({ payload }) => payload.kind === "agent_placed" && payload.reason === "node_down",
  );
  if (movedCount > 0) {
    const text = `${count(movedCount)} agents start on other computers: theirs went offline`;
    return { tone: "moving", label: "Moved", parts: [text] };
  }
  const startedCount = agents.filter(([{ payload }]) => payload.kind === "agent_started").length;
  const stoppedCount = agents.filter(([{ payload }]) => payload.kind === "agent_exited").length;
  const tone = startedCount + stoppedCount < agents.length ? "moving" : "ok";
  if (startedCount === agents.length)
    return { tone, label: "Started", parts: [`${agentsText} started`] };
  if (stoppedCount === agents.length)
    return { tone: "idle", label: "Stopped", parts: [`${agentsText} stopped`] };
  const outcomes = [
    { label: "started", agentCount: startedCount },
    { label: "stopped", agentCount: stoppedCount },
    { label: "starting", agentCount: agents.length - startedCount - stoppedCount },
  ];
  const nonEmptyOutcomes = outcomes.filter(({ agentCount }) => agentCount > 0);
  const text = nonEmptyOutcomes
    .map(({ label, agentCount }) => `${count(agentCount)} ${label}`)
    .join(", ");
  return { tone, label: "Changed", parts: [`${agentsText}: ${text}`] };
}

/**
 * Returns one line for all reports of an outage, naming the node that all reports involve, if any.
 * The line is in the past tense, because repeated events are recorded minutes late and may not
 * reflect the current state.
 */
function connectionLine(newest: EventView, events: readonly EventRecord[]): Line {
  // Each report states that `reporter` suspected `subject`, or declared it down.
  const reports: { reporter: string; subject: string }[] = [];
  const recoveredNodes = new Set<string>();
  let wasLost = false;
  let outageCount = 1;
  let from = newest.stamp.wall;
  let until: number | undefined;
  for (const { origin, payload, stamp } of events) {
    if (payload.kind === "member_up") {
      // Events are newest first: a node that went down again later does not count as up.
      if (!reports.some(({ reporter, subject }) => reporter === origin && subject === payload.node))
        recoveredNodes.add(payload.node);
      until ??= stamp.wall;
    } else if (payload.kind === "member_down" || payload.kind === "member_suspected") {
      wasLost ||= payload.kind === "member_down";
      reports.push({ reporter: origin, subject: payload.node });
      outageCount = Math.max(outageCount, payload.times ?? 1);
      from = Math.min(from, payload.since ?? stamp.wall);
    } else if (payload.kind === "problem_opened") {
      wasLost ||= payload.rule === "node_lost";
    }
  }
  const [latestReport] = reports;
  if (latestReport === undefined) {
    if (recoveredNodes.size === 0) return singleLine(newest);
    const nodes = [...recoveredNodes].map((node): SentencePart => ({ node }));
    const predicate = recoveredNodes.size === 1 ? " is online" : " are online";
    return { tone: "ok", label: "Online", parts: [...joinList(nodes), predicate] };
  }
  const isBack = until !== undefined && reports.every(({ subject }) => recoveredNodes.has(subject));
  const durationText = isBack && until !== undefined ? ` for ${span(until - from)}` : "";
  const timeText = outageCount > 1 ? ` ${count(outageCount)} times` : durationText;
  const mark = isBack
    ? ({ tone: "idle", label: "Resolved" } as const)
    : ({ tone: wasLost ? "bad" : "warn", label: "Offline" } as const);
  const subjects = new Set(reports.map(({ subject }) => subject));
  const commonNodes = [latestReport.subject, latestReport.reporter].filter((node) =>
    reports.every(({ reporter, subject }) => reporter === node || subject === node),
  );
  const [node] = commonNodes;
  let parts: Sentence;
  if (node === undefined) {
    // A split of the network looks the same as computers that go off one after the other.
    parts = [`Several computers lost contact${timeText}`];
  } else if (commonNodes.length === 2 && subjects.size === 2) {
    parts = [
      ...joinList(commonNodes.map((node): SentencePart => ({ node }))),
      ` were disconnected${timeText}`,
    ];
  } else {
    const state = wasLost ? (subjects.has(node) ? "offline" : "cut off") : "slow to respond";
    parts = [
      { node },
      timeText === "" && state === "offline" ? " went offline" : ` was ${state}${timeText}`,
    ];
  }
  return { ...mark, parts };
}
