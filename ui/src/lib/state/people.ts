// The people of the cluster, as the reader of this window calls them.

import { describePerson, YOU } from "$lib/format/people";
import type { ProblemView } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { deviceName } from "./deviceRole.svelte";

/** Returns "you", "Ann" or "the person at attic". */
export function personName(node: string, device: string | null = null): string {
  const reader = { node: cluster.status?.node ?? "", device: deviceName() };
  return describePerson({ node, device }, reader, cluster.nodeById);
}

/** Names a person together with the computer, because one person may use several: "Ann (attic)". */
export function ownerName(node: string): string {
  const person = personName(node);
  const isKnown = person === YOU || cluster.nodeById.get(node)?.person !== undefined;
  return isKnown ? `${person} (${cluster.nodeName(node)})` : cluster.nodeName(node);
}

/** Words a problem for the reader, who on a paired device may not be the computer's person. */
export function addressed(problem: ProblemView): ProblemView {
  const { personal, subject } = problem;
  if (personal === undefined || !("node" in subject)) return problem;

  return { ...problem, text: personName(subject.node) === YOU ? personal.own : personal.others };
}
