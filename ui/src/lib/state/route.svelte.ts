// Current route. Each object has one address.

import { formatRoute, type Page, parseRoute, type Route } from "./address";

export { type Page } from "./address";

let currentRoute = $state.raw<Route>(parseRoute(""));

export function watchRoute(): void {
  addEventListener("hashchange", () => {
    currentRoute = parseRoute(location.hash);
  });
  currentRoute = parseRoute(location.hash);
}

export function route(): Route {
  return currentRoute;
}

/**
 * Navigates, and updates the route at once. A `setQuery` before the `hashchange` event would
 * otherwise build on the old route.
 */
export function go(to: Partial<Route> & { page: Page }): void {
  location.hash = formatRoute(to);
  currentRoute = parseRoute(formatRoute(to));
}

/** Changes the query without adding a history entry. */
export function setQuery(change: Record<string, string | null>): void {
  const entries = Object.entries({ ...currentRoute.query, ...change });
  const query = Object.fromEntries(
    entries.filter((pair): pair is [string, string] => pair[1] !== null && pair[1] !== ""),
  );
  currentRoute = { ...currentRoute, query };
  history.replaceState(null, "", formatRoute(currentRoute));
}

/**
 * Removes the parameter `do` if it equals `intent`, so that the intent runs once. Returns `true` in
 * that case.
 */
export function takeIntent(intent: string): boolean {
  if (currentRoute.query["do"] !== intent) return false;
  setQuery({ do: null });
  return true;
}

/** Opens an object, or closes it with null. Keeps the filters of the page, and resets the tab. */
export function inspect(id: string | null): void {
  go(routeTo(id));
}

function routeTo(id: string | null): Route {
  const query = Object.fromEntries(
    Object.entries(currentRoute.query).filter(([key]) => key !== "tab" && key !== "method"),
  );
  return { ...currentRoute, id, query };
}

/** Returns the address of the list behind the open object, with its filters. */
export const listHref = (): string => formatRoute(routeTo(null));

export const agentHref = (name: string, query: Record<string, string> = {}): string =>
  formatRoute({ page: "agents", id: name, query });
export const nodeHref = (id: string, query: Record<string, string> = {}): string =>
  formatRoute({ page: "computers", id, query });
export const correlationHref = (correlation: string): string =>
  formatRoute({ page: "activity", query: { correlation } });
/** Returns the address of the event `origin/number`. */
export const eventHref = (event: string): string =>
  formatRoute({ page: "activity", id: event.replace("/", "-") });
export const pageHref = (page: Page, query: Record<string, string> = {}): string =>
  formatRoute({ page, query });

/** Shows another object in the open inspector, without adding a history entry. */
export function follow(id: string): void {
  currentRoute = { ...currentRoute, id };
  history.replaceState(null, "", formatRoute(currentRoute));
}
