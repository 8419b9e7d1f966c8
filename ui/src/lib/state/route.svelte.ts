// Where the reader is. One object, one address.

import { formatRoute, type Page, parseRoute, type Route } from "./address";

export { type Page } from "./address";

let current = $state.raw<Route>(parseRoute(""));

export function watchRoute(): void {
  addEventListener("hashchange", () => {
    current = parseRoute(location.hash);
  });
  current = parseRoute(location.hash);
}

export function route(): Route {
  return current;
}

/** Goes to an address, without waiting for the browser to report it: a filter may change next. */
export function go(to: Partial<Route> & { page: Page }): void {
  location.hash = formatRoute(to);
  current = parseRoute(formatRoute(to));
}

/** Changes the query without a step in the history: a filter is not a place. */
export function setQuery(change: Record<string, string | null>): void {
  const merged = Object.entries({ ...current.query, ...change });
  const query = Object.fromEntries(
    merged.filter((pair): pair is [string, string] => pair[1] !== null && pair[1] !== ""),
  );
  current = { ...current, query };
  history.replaceState(null, "", formatRoute(current));
}

/** Takes the wish `do` out of the address if it is `wish`: an action leads there, and is done once. */
export function takeIntent(intent: string): boolean {
  if (current.query["do"] !== intent) return false;
  setQuery({ do: null });
  return true;
}

/** Opens an object or, with null, closes it; the filters of the page stay, and the tab does not. */
export function inspect(id: string | null): void {
  const query = Object.fromEntries(Object.entries(current.query).filter(([key]) => key !== "tab"));
  go({ ...current, id, query });
}

export const agentHref = (name: string, query: Record<string, string> = {}): string =>
  formatRoute({ page: "agents", id: name, query });
export const nodeHref = (id: string): string => formatRoute({ page: "computers", id });
export const correlationHref = (correlation: string): string =>
  formatRoute({ page: "activity", query: { correlation } });
/** The page of an event that another names as `origin/number`. */
export const eventHref = (event: string): string =>
  formatRoute({ page: "activity", id: event.replace("/", "-") });
export const pageHref = (page: Page, query: Record<string, string> = {}): string =>
  formatRoute({ page, query });

/** Shows another object in the open inspector, without a step in the history. */
export function follow(id: string): void {
  current = { ...current, id };
  history.replaceState(null, "", formatRoute(current));
}
