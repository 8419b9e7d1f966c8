// Title of the window.

import { sessionTitle } from "$lib/format/session";

import type { Route } from "./address";
import { cluster } from "./cluster.svelte";
import { market } from "./market.svelte";
import { sessions } from "./sessions.svelte";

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
