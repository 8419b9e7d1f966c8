// Finds the result of an action among the events that followed.

import type { EventKind, EventRecord } from "$lib/ipc/bindings";

type Kind = EventKind["kind"];
type Ending = {
  /** Field that names the subject in the action and in its result. */
  by: "name" | "node" | "session" | "auction";
  kinds: readonly Kind[];
};

const ENDINGS: Partial<Record<Kind, Ending>> = {
  agent_start_requested: { by: "name", kinds: ["agent_started", "agent_exited"] },
  agent_restart_requested: { by: "name", kinds: ["agent_started"] },
  agent_stop_requested: { by: "name", kinds: ["agent_exited"] },
  agent_move_requested: {
    by: "name",
    kinds: ["agent_handed_over", "hand_over_failed", "agent_started"],
  },
  drain_requested: { by: "node", kinds: ["drained"] },
  join_requested: { by: "node", kinds: ["member_admitted", "join_refused"] },
  session_started: { by: "session", kinds: ["session_ended"] },
  auction_opened: { by: "auction", kinds: ["auction_closed", "auction_cancelled"] },
};

/** Result of `action` among `events`, oldest first; undefined if none is known, or if another action
 * on the same subject came before. */
export function resultOf<E extends EventRecord>(action: E, events: readonly E[]): E | undefined {
  const ending = ENDINGS[action.fact.kind];
  if (ending === undefined) return undefined;
  const { by, kinds } = ending;
  const subject = fieldOf(action, by);
  const next = events
    .slice(events.indexOf(action) + 1)
    .find(
      (event) =>
        (fieldOf(event, by) === subject || event.fact.names?.includes(String(subject))) &&
        (kinds.includes(event.fact.kind) || ENDINGS[event.fact.kind]?.by === by),
    );
  return next && kinds.includes(next.fact.kind) ? next : undefined;
}

function fieldOf({ origin, fact }: EventRecord, field: Ending["by"]): unknown {
  return fact.kind === "drained" ? origin : (fact as Record<string, unknown>)[field];
}
