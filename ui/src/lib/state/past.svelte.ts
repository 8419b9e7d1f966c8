// Event history filtered by kind or agent: the live events, merged with older events that are
// queried from the node.

import { eventKey } from "$lib/format/event";
import type { EventKind, EventQuery, EventView } from "$lib/ipc/bindings";

import { byStamp, cluster } from "./cluster.svelte";
import { queryEvents } from "./commands";

const PAGE_SIZE = 1_000;

export class Past {
  /** Error of the request for older events. */
  fault = $state<string>();
  /** True if events older than the loaded pages may exist. */
  isTruncated = $state(false);
  #olderEvents = $state.raw<readonly EventView[]>([]);
  #latestLoadId = 0;
  readonly #kinds: ReadonlySet<EventKind["kind"]> | null;
  readonly #filter: Pick<EventQuery, "name" | "text">;

  /** A null `kinds` selects all kinds. `filter` filters only the older events. */
  constructor(
    kinds: readonly EventKind["kind"][] | null,
    filter: Pick<EventQuery, "name" | "text"> = {},
  ) {
    this.#kinds = kinds && new Set(kinds);
    this.#filter = filter;
  }

  /** All known events, oldest first. */
  events = $derived.by(() => {
    const eventsByKey = new Map(this.#olderEvents.map((event) => [eventKey(event), event]));
    for (const event of cluster.events) {
      if (this.#kinds?.has(event.payload.kind) ?? true) eventsByKey.set(eventKey(event), event);
    }
    return [...eventsByKey.values()].sort(byStamp);
  });

  /**
   * Loads pages of older events until one reaches back before `since`, up to `maxPages` pages. Of
   * concurrent loads, only the latest takes effect.
   */
  async load(since: number, maxPages: number): Promise<void> {
    const loadId = (this.#latestLoadId += 1);
    const loadedEvents: EventView[] = [];
    let before: string | undefined;
    let isTruncated = false;
    let fault: string | undefined;
    for (let page = 0; page < maxPages; page += 1) {
      const kinds = this.#kinds && { kinds: [...this.#kinds] };
      const position = before === undefined ? {} : { before };
      const result = await queryEvents({
        ...this.#filter,
        ...kinds,
        limit: PAGE_SIZE,
        ...position,
      });
      if (!result.ok) {
        fault = result.text;
        break;
      }
      loadedEvents.push(...result.value.events);
      before = result.value.next ?? undefined;
      const reachedSince = (loadedEvents.at(-1)?.stamp.wall ?? 0) < since;
      if (before === undefined || reachedSince) break;
      isTruncated = page + 1 === maxPages;
    }
    if (loadId !== this.#latestLoadId) return;
    this.fault = fault;
    this.isTruncated = isTruncated;
    this.#olderEvents = loadedEvents;
  }
}
