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

/** Number of events in one page. */
const PAGE = 500;
const RELATED = 12;
/** Fewer events do not fill a screen. */
const FEW = 100;

export type Filter = {
  text: string;
  kind: string;
  node: string;
  correlation: string;
  /** Trigger: `people`, `automatic`, or the id of a person's node. */
  by: string;
};

export function fits(
  event: EventView,
  { text, kind, node, correlation, by }: Filter,
  nodeName: (id: string) => string,
): boolean {
  if (kind !== "" && eventType(event) !== kind) return false;
  if (correlation !== "" && correlationOf(event) !== correlation) return false;
  if (by !== "" && by !== event.actor && by !== (event.actor === null ? "automatic" : "people")) {
    return false;
  }
  if (node !== "" && !mentions(event).nodes.includes(node)) return false;
  return text === "" || plainText(event, nodeName).includes(text);
}

function plainText(event: EventView, nodeName: (id: string) => string): string {
  return `${sentenceText(eventSentence(event), nodeName)} ${eventLabel(event)}`.toLowerCase();
}

function without(events: readonly EventView[], others: readonly EventView[]): readonly EventView[] {
  const known = new Set(others.map(eventKey));
  return events.filter((event) => !known.has(eventKey(event)));
}

export class EventHistory {
  reading = $state(false);
  more = $state(true);
  fault = $state<string>();
  /** Description of the retention, loaded with the oldest page. */
  kept = $state("");

  #filled = false;
  #older = $state.raw<readonly EventView[]>([]);
  #held = $state.raw<readonly EventView[]>();
  #next: string | undefined;
  /** Stored events of the selected correlation. */
  #traced = $state.raw<readonly EventView[]>([]);
  /** Selected correlation. */
  #tracing = "";

  get paused(): boolean {
    return this.#held !== undefined;
  }

  pause(live: readonly EventView[]): void {
    this.#held = live;
  }

  resume(): void {
    this.#held = undefined;
  }

  /** Counts the events that arrived during the pause. */
  missed(live: readonly EventView[]): number {
    if (this.#held === undefined) return 0;
    const seen = new Set(this.#held.map(eventKey));
    return live.filter((event) => !seen.has(eventKey(event))).length;
  }

  /** Returns all known events, oldest first. */
  with(live: readonly EventView[]): readonly EventView[] {
    const fresh = this.#held ?? live;
    if (this.#older.length === 0) return fresh;
    return [...without(this.#older, fresh), ...fresh];
  }

  /** Returns `known` with the events of the selected correlation, oldest first. */
  withTraced(known: readonly EventView[]): readonly EventView[] {
    const more = without(this.#traced, known);
    return more.length === 0 ? known : [...more, ...known].toSorted(byStamp);
  }

  /** Loads all events of a correlation. */
  async trace(correlation: string): Promise<void> {
    this.#tracing = correlation;
    this.#traced = [];
    if (correlation === "") return;
    const result = await traceEvents(correlation);
    if (this.#tracing !== correlation) return;
    this.fault = result.ok ? undefined : result.text;
    if (result.ok) this.#traced = result.value.events;
  }

  /** Loads the first page if few events are `known`, as after a start of the node. */
  async fill(known: readonly EventView[]): Promise<void> {
    if (this.#filled) return;
    this.#filled = true;
    if (known.length < FEW) await this.loadOlder(known);
  }

  /** Loads the page before the `known` events. */
  async loadOlder(known: readonly EventView[]): Promise<void> {
    this.reading = true;
    const oldest = known[0]?.stamp.wall;
    const from =
      this.#next !== undefined
        ? { before: this.#next }
        : oldest === undefined
          ? {}
          : { until: oldest + 1 };
    const result = await queryEvents({ ...from, limit: PAGE });
    this.reading = false;
    this.fault = result.ok ? undefined : result.text;
    if (!result.ok) return;
    this.#next = result.value.next ?? undefined;
    this.more = result.value.next !== null;
    const have = new Set(this.#older.map(eventKey));
    const fresh = result.value.events.filter((event) => !have.has(eventKey(event))).toReversed();
    this.#older = [...fresh, ...this.#older];
    if (this.more) return;
    const stored = await readEventStatistics();
    if (!stored.ok) return;
    const { max_age_ms, max_bytes } = stored.value;
    this.kept = `Events are kept for ${span(max_age_ms)}, at most ${bytes(max_bytes)}.`;
  }

  /** Returns the events nearest to `event` that mention the same agent, or else the same nodes. */
  related(event: EventView, known: readonly EventView[]): EventView[] {
    const { nodes, agents } = mentions(event);
    const about = known.filter((other) => {
      if (other === event) return false;
      const theirs = mentions(other);
      return agents.length > 0
        ? theirs.agents.some((agent) => agents.includes(agent))
        : theirs.nodes.some((node) => nodes.includes(node));
    });
    return about
      .toSorted(
        (a, b) =>
          Math.abs(a.stamp.wall - event.stamp.wall) - Math.abs(b.stamp.wall - event.stamp.wall),
      )
      .slice(0, RELATED)
      .toSorted((a, b) => b.stamp.wall - a.stamp.wall);
  }
}
