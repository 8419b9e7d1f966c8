// Pages that the user pinned, with their filters. Stored on this device.

import { sessionTitle } from "$lib/format/session";

import { formatRoute, type Route } from "./address";
import { cluster } from "./cluster.svelte";
import { market } from "./market.svelte";
import { route } from "./route.svelte";
import { sessions } from "./sessions.svelte";

export type Pin = { title: string; hash: string };

const STORAGE_KEY = "covey.pins";

let pinList = $state.raw<readonly Pin[]>(load());

export const pins = (): readonly Pin[] => pinList;

/** Returns the address of the page with its filters, without one-time intents. */
export function pageHash(): string {
  const { query, ...place } = route();
  const filterEntries = Object.entries(query).filter(([key]) => key !== "do");
  return formatRoute({ ...place, query: Object.fromEntries(filterEntries) });
}

/** Returns the name of the object that a route shows, or else the name of its page. */
export function routeTitle({ page, id }: Pick<Route, "page" | "id">): string {
  const label = page.charAt(0).toUpperCase() + page.slice(1);
  if (id === null) return label;
  if (page === "agents") return id;
  if (page === "computers") return cluster.nodeName(id);
  if (page === "sessions" && String(sessions.selected?.row.id) === id && sessions.selected) {
    return sessionTitle(sessions.selected.row);
  }
  if (page === "auctions" && String(market.selected?.auction) === id && market.selected) {
    return market.selected.lot;
  }
  return page === "activity" ? "Event" : label;
}

/** Pins the page with its filters, or removes its pin. */
export function togglePin(): void {
  const hash = pageHash();
  const filters = Object.entries(route().query)
    .filter(([key]) => key !== "do")
    .map(([, value]) => cluster.nodeById.get(value)?.name ?? value.replaceAll("_", " "));
  const title = [routeTitle(route()), ...filters].join(" · ");
  const otherPins = pinList.filter((pin) => pin.hash !== hash);
  pinList = otherPins.length < pinList.length ? otherPins : [...pinList, { title, hash }];
  localStorage.setItem(STORAGE_KEY, JSON.stringify(pinList));
}

function load(): readonly Pin[] {
  try {
    const storedValue: unknown = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
    return Array.isArray(storedValue) ? storedValue.filter(isPin) : [];
  } catch {
    return [];
  }
}

const isPin = (pin: unknown): pin is Pin =>
  typeof pin === "object" &&
  pin !== null &&
  "title" in pin &&
  "hash" in pin &&
  typeof pin.title === "string" &&
  typeof pin.hash === "string" &&
  pin.hash.startsWith("#/");
