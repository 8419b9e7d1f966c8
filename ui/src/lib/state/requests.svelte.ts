// Join requests that the user postponed. They stay on the page Computers.

import type { RequestView } from "$lib/ipc/bindings";

import { notify } from "./notices.svelte";

let postponedKeys = $state.raw<ReadonlySet<string>>(new Set());

/** The key includes the pairing code, so that a new request of the same computer is shown again. */
const keyOf = ({ node, digits }: RequestView): string => `${node} ${digits}`;

export function postpone(request: RequestView): void {
  const previousKeys = postponedKeys;
  postponedKeys = new Set([...postponedKeys, keyOf(request)]);
  notify(
    "ok",
    `The request of ${request.name} waits under Computers`,
    () => (postponedKeys = previousKeys),
  );
}

/** Returns the requests that were not postponed. */
export function withoutPostponed(requests: readonly RequestView[]): RequestView[] {
  return requests.filter((request) => !postponedKeys.has(keyOf(request)));
}
