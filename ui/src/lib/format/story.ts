// Stories: the moves of agents with one cause, together with the events that led to them.

import type { EventKind, EventView, Sentence, SentencePart } from "$lib/ipc/bindings";

import { splitByAgent } from "./event";
import { listOrCount } from "./text";
import { period } from "./time";

type Move = Extract<EventKind, { kind: "agent_moved" }>;

/** Moves away from one computer for one cause. */
export type Story = {
  from: string;
  /** Events of the kind `agent_moved`, newest first. */
  moves: [EventView, ...EventView[]];
  /** Events that the story replaces in a list. */
  steps: EventView[];
  /** Target of each agent. */
  targets: Map<string, string>;
  /** Span of time in which events may belong to the story. */
  since: number;
  until: number;
};

/** Maximum time between the events of a story. An agent with data moves half a minute late. */
const MAX_GAP_MS = 60_000;

/** Separates the stories in `events`, newest first, from all remaining events. */
export function findStories(events: readonly EventView[]): { stories: Story[]; rest: EventView[] } {
  const stories: Story[] = [];
  const latest = new Map<string, Story>();
  for (const event of events) {
    const { payload, stamp } = event;
    if (payload.kind !== "agent_moved") continue;
    const { from, cause, to, name, names = [name], downtime_ms } = payload;
    const since = stamp.wall - (downtime_ms ?? 0) - MAX_GAP_MS;
    let story = latest.get(`${from} ${cause}`);
    // An agent that leaves a computer twice has two stories.
    if (story && story.since <= stamp.wall && !story.targets.has(name)) {
      story.moves.push(event);
      story.since = Math.min(story.since, since);
    } else {
      const until = stamp.wall + MAX_GAP_MS;
      story = { from, moves: [event], steps: [], targets: new Map(), since, until };
      latest.set(`${from} ${cause}`, story);
      stories.push(story);
    }
    for (const agent of names) story.targets.set(agent, to);
  }
  const rest = events.filter((event) => {
    if (event.payload.kind === "agent_moved") return false;
    const story = stories.find((story) => isDuring(story, event) && isStepOf(story, event));
    story?.steps.push(event);
    return story === undefined;
  });
  return { stories, rest };
}

export const isDuring = ({ since, until }: Story, { stamp }: EventView): boolean =>
  since <= stamp.wall && stamp.wall <= until;

/** Returns `true` for an event that adds nothing to the sentence of the story. */
function isStepOf({ from, targets, moves }: Story, { origin, payload, stamp }: EventView): boolean {
  const names = payload.names ?? ("name" in payload ? [payload.name] : []);
  const goesTo = (node: string) => names.some((name) => targets.get(name ?? "") === node);
  // A crash on the next computer, and the restart after it, are news.
  const isBeforeEnd = stamp.wall <= moves[0].stamp.wall;
  switch (payload.kind) {
    case "agent_placed":
    case "agent_started":
    case "state_restored":
      return isBeforeEnd && goesTo(origin);
    case "agent_move_requested":
      return isBeforeEnd && goesTo(payload.to);
    case "agent_handed_over":
      return origin === from && goesTo(payload.to);
    case "agent_exited":
      return (
        origin === from &&
        payload.reason.kind === "stopped" &&
        names.some((name) => targets.has(name ?? ""))
      );
    case "member_left":
    case "member_sleeping":
      return payload.node === from;
    case "drained":
      return origin === from;
    default:
      return false;
  }
}

/** Tells the moves of a story in one sentence, which begins with the cause in the node's words. */
export function storySentence(events: readonly [EventView, ...EventView[]]): Sentence {
  const [{ sentence }] = events;
  const moves = events
    .flatMap(splitByAgent)
    .flatMap(({ payload }): Move[] => (payload.kind === "agent_moved" ? [payload] : []));
  const agents = [...new Set(moves.map(({ name }) => name))].toSorted();
  if (agents.length === 1) return sentence;
  const agentIndex = sentence.findIndex((part) => typeof part !== "string" && "agent" in part);
  const targets = [...new Set(moves.map(({ to }) => to))];
  return [
    ...sentence.slice(0, Math.max(0, agentIndex)),
    ...listOrCount(
      agents.map((agent): SentencePart => ({ agent })),
      "agent",
    ),
    " moved to ",
    ...listOrCount(
      targets.map((node): SentencePart => ({ node })),
      "computer",
    ),
    describeDowntime(moves),
  ];
}

/** Describes the longest downtime; empty unless all are known. */
function describeDowntime(moves: readonly Move[]): string {
  if (moves.some(({ downtime_ms }) => downtime_ms === null)) return "";
  const longest = moves.reduce((max, { downtime_ms }) => Math.max(max, downtime_ms ?? 0), 0);
  return longest === 0 ? " without a pause" : ` within ${period(longest)}`;
}
