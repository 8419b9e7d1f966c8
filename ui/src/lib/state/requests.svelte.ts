// Join requests that the user postponed. They stay on the page Computers.

import type { RequestView } from "$lib/ipc/bindings";

import { notify } from "./notices.svelte";

let putOff = $state.raw<ReadonlySet<string>>(new Set());

/** Each request of a computer has another code. */
const keyOf = ({ node, digits }: RequestView): string => `${node} ${digits}`;

export function postpone(request: RequestView): void {
  const before = putOff;
  putOff = new Set([...putOff, keyOf(request)]);
  notify("ok", `The request of ${request.name} waits under Computers`, () => (putOff = before));
}

/** Returns the requests that were not postponed. */
export function waiting(requests: readonly RequestView[]): RequestView[] {
  return requests.filter((request) => !putOff.has(keyOf(request)));
}
