// Calls between agents, and the methods and locks of one agent, polled while a page shows them.

import { type Result, tryCommand } from "./commands";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

/** Newest reply. `value` outlasts a failed poll, which sets `fault`. */
type Polled<T> = { readonly value: T | undefined; readonly fault: string | undefined };

/** Polls for the lifetime of the calling component, except while `key` returns undefined. */
function poll<Key, T>(
  key: () => Key | undefined,
  read: (key: Key) => Promise<Result<T>>,
): Polled<T> {
  let value = $state.raw<T>();
  let fault = $state<string>();
  // A derived value compares by value, so other changes of an agent do not restart the polling.
  const current = $derived.by(key);

  $effect(() => {
    if (current === undefined) return;
    const subject = current;
    const stop = repeat(
      POLL_MS,
      () => read(subject),
      (result) => {
        if (result.ok) value = result.value;
        fault = result.ok ? undefined : result.text;
      },
    );
    return () => {
      stop();
      value = fault = undefined;
    };
  });

  return {
    get value() {
      return value;
    },
    get fault() {
      return fault;
    },
  };
}

/** Follows the calls from and to an agent; the name null stands for all agents. */
export const followCalls = (name: () => string | null | undefined) =>
  poll(name, (name) => tryCommand("agent.calls", name === null ? {} : { name }));

export const followLocks = (name: () => string | undefined) =>
  poll(name, (name) => tryCommand("agent.locks", { name }));

export const followMethods = (name: () => string | undefined) =>
  poll(name, (name) => tryCommand("agent.methods", { name }));
