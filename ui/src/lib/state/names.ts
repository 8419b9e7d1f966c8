// Names for the agents and secrets that the panel creates by itself.

import { cluster } from "./cluster.svelte";

/** Returns `name`, or `name` with the first number from 2 that is not taken. */
export function freeName(name: string, separator: string, taken: readonly string[]): string {
  let candidate = name;
  for (let number = 2; taken.includes(candidate); number += 1)
    candidate = `${name}${separator}${number}`;
  return candidate;
}

/** Returns a name that no agent has. */
export const freeAgentName = (name: string): string =>
  freeName(
    name,
    "-",
    cluster.agents.map(({ id, replica_of }) => replica_of ?? id),
  );
