// Events on the page Activity: live events, older pages, and a pause for reading.

import type { EventView } from "$lib/ipc/bindings";
import {
  correlationOf,
  eventKey,
  eventLabel,
  eventSentence,
  eventType,
  mentions,
} from "$lib/format/event";
import { bytes } from "$lib/format/number";
import { sentenceText } from "$lib/format/sentence";
import { span } from "$lib/format/time";

import { byStamp } from "./cluster.svelte";
import { queryEvents, readEventStatistics, traceEvents } from "./commands";
import { personName } from "./people";

/** Number of events in one page. */
const PAGE_SIZE = 500;
const MAX_RELATED = 12;
/** Number of events that fill a screen. With fewer live events, a stored page is loaded at once. */
const MIN_INITIAL_EVENTS = 100;

export type Filter = {
  text: string;
  kind: string;
  node: string;
  correlation: string;
};

export function matchesFilter(
  event: EventView,
  { text, kind, node, correlation }: Filter,
  nodeName: (id: string) => string,
): boolean {
  if (kind !== "" && eventType(event) !== kind) return false;
  if (correlation !== "" && correlationOf(event) !== correlation) return false;
  if (node !== "" && !mentions(event).nodes.includes(node)) return false;
  return text === "" || plainText(event, nodeName).includes(text);
}

function plainText(event: EventView, nodeName: (id: string) => string): string {
  return `${sentenceText(eventSentence(event), nodeName, personName)} ${eventLabel(event)}`.toLowerCase();
}

function without(
  events: readonly EventView[],
  excluded: readonly EventView[],
): readonly EventView[] {
  const excludedKeys = new Set(excluded.map(eventKey));
  return events.filter((event) => !excludedKeys.has(eventKey(event)));
}

export class EventHistory {
  isLoading = $state(false);
  hasOlder = $state(true);
  fault = $state<string>();
  /** Description of the retention, loaded with the oldest page. */
  retentionText = $state("");

  #hasFilled = false;
  #olderEvents = $state.raw<readonly EventView[]>([]);
  /** Live events as of the pause; undefined while not paused. */
  #pausedEvents = $state.raw<readonly EventView[]>();
  #nextCursor: string | undefined;
  /** Stored events of the selected correlation. */
  #tracedEvents = $state.raw<readonly EventView[]>([]);
  /** Selected correlation. */
  #correlation = "";

  get paused(): boolean {
    return this.#pausedEvents !== undefined;
  }

  pause(liveEvents: readonly EventView[]): void {
    this.#pausedEvents = liveEvents;
  }

  resume(): void {
    this.#pausedEvents = undefined;
  }

  /** Counts the events that arrived during the pause. */
  missedCount(liveEvents: readonly EventView[]): number {
    if (this.#pausedEvents === undefined) return 0;
    const seenKeys = new Set(this.#pausedEvents.map(eventKey));
    return liveEvents.filter((event) => !seenKeys.has(eventKey(event))).length;
  }

  /** Returns the loaded older events followed by the live events, oldest first. */
  withOlder(liveEvents: readonly EventView[]): readonly EventView[] {
    const recentEvents = this.#pausedEvents ?? liveEvents;
    if (this.#olderEvents.length === 0) return recentEvents;
    return [...without(this.#olderEvents, recentEvents), ...recentEvents];
  }

  /** Returns `knownEvents` with the events of the selected correlation, oldest first. */
  withTraced(knownEvents: readonly EventView[]): readonly EventView[] {
    const tracedEvents = without(this.#tracedEvents, knownEvents);
    return tracedEvents.length === 0
      ? knownEvents
      : [...tracedEvents, ...knownEvents].toSorted(byStamp);
  }

  /** Loads all events of a correlation. */
  async trace(correlation: string): Promise<void> {
    this.#correlation = correlation;
    this.#tracedEvents = [];
    if (correlation === "") return;
    const result = await traceEvents(correlation);
    if (this.#correlation !== correlation) return;
    this.fault = result.ok ? undefined : result.text;
    if (result.ok) this.#tracedEvents = result.value.events;
  }

  /** Loads the first stored page once, if `knownEvents` is short, as after a start of the node. */
  async loadInitial(knownEvents: readonly EventView[]): Promise<void> {
    if (this.#hasFilled) return;
    this.#hasFilled = true;
    if (knownEvents.length < MIN_INITIAL_EVENTS) await this.loadOlder(knownEvents);
  }

  /** Loads the page of events that precedes `knownEvents`. */
  async loadOlder(knownEvents: readonly EventView[]): Promise<void> {
    this.isLoading = true;
    const oldestTime = knownEvents[0]?.stamp.wall;
    const position =
      this.#nextCursor !== undefined
        ? { before: this.#nextCursor }
        : oldestTime === undefined
          ? {}
          : { until: oldestTime + 1 };
    const result = await queryEvents({ ...position, limit: PAGE_SIZE });
    this.isLoading = false;
    this.fault = result.ok ? undefined : result.text;
    if (!result.ok) return;
    this.#nextCursor = result.value.next ?? undefined;
    this.hasOlder = result.value.next !== null;
    const loadedKeys = new Set(this.#olderEvents.map(eventKey));
    const newEvents = result.value.events
      .filter((event) => !loadedKeys.has(eventKey(event)))
      .toReversed();
    this.#olderEvents = [...newEvents, ...this.#olderEvents];
    if (this.hasOlder) return;
    const statistics = await readEventStatistics();
    if (!statistics.ok) return;
    const { max_age_ms, max_bytes } = statistics.value;
    this.retentionText = `Events are kept for ${span(max_age_ms)}, at most ${bytes(max_bytes)}.`;
  }

  /** Returns the events nearest to `event` that mention the same agent, or else the same nodes. */
  related(event: EventView, knownEvents: readonly EventView[]): EventView[] {
    const { nodes, agents } = mentions(event);
    const relatedEvents = knownEvents.filter((candidate) => {
      if (candidate === event) return false;
      const candidateMentions = mentions(candidate);
      return agents.length > 0
        ? candidateMentions.agents.some((agent) => agents.includes(agent))
        : candidateMentions.nodes.some((node) => nodes.includes(node));
    });
    return relatedEvents
      .toSorted(
        (a, b) =>
          Math.abs(a.stamp.wall - event.stamp.wall) - Math.abs(b.stamp.wall - event.stamp.wall),
      )
      .slice(0, MAX_RELATED)
      .toSorted((a, b) => b.stamp.wall - a.stamp.wall);
  }
}
