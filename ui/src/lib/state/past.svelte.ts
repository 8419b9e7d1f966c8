// Events of some kinds or about an agent: live events, and older events that are loaded once.

import { eventKey } from "$lib/format/event";
import type { EventKind, EventQuery, EventView } from "$lib/ipc/bindings";

import { byStamp, cluster } from "./cluster.svelte";
import { queryEvents } from "./commands";

const PAGE = 1_000;

export class Past {
  /** Error of the request for older events. */
  fault = $state<string>();
  /** True if events older than the loaded pages may exist. */
  cut = $state(false);
  #older = $state.raw<readonly EventView[]>([]);
  #reading = 0;
  readonly #kinds: ReadonlySet<EventKind["kind"]> | null;
  readonly #about: Pick<EventQuery, "name" | "text">;

  /** A null `kinds` selects all kinds. `about` filters only the older events. */
  constructor(
    kinds: readonly EventKind["kind"][] | null,
    about: Pick<EventQuery, "name" | "text"> = {},
  ) {
    this.#kinds = kinds && new Set(kinds);
    this.#about = about;
  }

  /** All known events, oldest first. */
  events = $derived.by(() => {
    const all = new Map(this.#older.map((event) => [eventKey(event), event]));
    for (const event of cluster.events) {
      if (this.#kinds?.has(event.fact.kind) ?? true) all.set(eventKey(event), event);
    }
    return [...all.values()].sort(byStamp);
  });

  /**
   * Loads older events back to one page before `since`, at most `pages` pages. Of concurrent loads,
   * the later wins.
   */
  async load(since: number, pages: number): Promise<void> {
    const reading = (this.#reading += 1);
    const found: EventView[] = [];
    let before: string | undefined;
    let cut = false;
    let fault: string | undefined;
    for (let page = 0; page < pages; page += 1) {
      const kinds = this.#kinds && { kinds: [...this.#kinds] };
      const place = before === undefined ? {} : { before };
      const result = await queryEvents({ ...this.#about, ...kinds, limit: PAGE, ...place });
      if (!result.ok) {
        fault = result.text;
        break;
      }
      found.push(...result.value.events);
      before = result.value.next ?? undefined;
      const reached = (found.at(-1)?.stamp.wall ?? 0) < since;
      if (before === undefined || reached) break;
      cut = page + 1 === pages;
    }
    if (reading !== this.#reading) return;
    this.fault = fault;
    this.cut = cut;
    this.#older = found;
  }
}
