// Protection of an agent's data against the loss of its computer, in a word or two.

import { pluralize } from "$lib/format/number";
import { DATA_DOUBTS } from "$lib/format/problem";
import { describePlaces } from "$lib/format/volumes";
import type { AgentView, ProblemView } from "$lib/ipc/bindings";

export type Protection = {
  label: string;
  /** Explanation, as a sentence. */
  hint: string;
  /** Lower for weaker protection. */
  rank: number;
};

/** Returns the weakest protection among `agents`, whose open problems are `problems`. */
export function protectionOf(
  agents: readonly AgentView[],
  problems: readonly ProblemView[],
): Protection {
  const doubt = problems.find(({ kind }) => DATA_DOUBTS.includes(kind));
  if (doubt) return { label: "At risk", hint: `${doubt.text}.`, rank: 0 };

  const places = agents[0]?.unprotected ?? [];
  const copies = agents.flatMap(({ data, node }) =>
    data ? [new Set(node === null ? data.nodes : [node, ...data.nodes]).size] : [],
  );
  const computers = Math.min(...copies);
  if (computers < 2)
    return { label: "No copy", hint: "No other computer has its newest snapshot.", rank: 1 };

  const lagging = agents
    .map(({ replication }) => replication)
    .find((view) => view?.state === "alone" || view?.state === "catching_up");
  if (lagging) return { label: "Not in sync", hint: lagging.text, rank: 1 };

  if (places.length > 0) {
    const label = copies.length === 0 ? "No copy" : "Partly copied";
    return { label, hint: `No snapshots of ${describePlaces(places)}.`, rank: 2 };
  }
  if (copies.length === 0) return { label: "–", hint: "Covey stores no files for it.", rank: 4 };

  return {
    label: "Copied",
    hint: `Its newest snapshot is on ${pluralize(computers, "computer")}.`,
    rank: 3,
  };
}
