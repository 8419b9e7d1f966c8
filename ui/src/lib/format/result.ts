// Finds the result of an action among the events that followed.

import type { EventKind, EventRecord } from "$lib/ipc/bindings";

type Kind = EventKind["kind"];
/** Kinds of events that conclude an action, and the field that links them to the action. */
type ResultRule = {
  /** Field that names the subject in the action and in its result. */
  subjectField: "name" | "node" | "session" | "auction";
  kinds: readonly Kind[];
};

const RESULT_RULES: Partial<Record<Kind, ResultRule>> = {
  agent_start_requested: { subjectField: "name", kinds: ["agent_started", "agent_exited"] },
  agent_restart_requested: { subjectField: "name", kinds: ["agent_started"] },
  agent_update_requested: { subjectField: "name", kinds: ["agent_updated", "agent_update_failed"] },
  agent_stop_requested: { subjectField: "name", kinds: ["agent_exited"] },
  agent_move_requested: {
    subjectField: "name",
    kinds: ["agent_handed_over", "hand_over_failed", "agent_started"],
  },
  drain_requested: { subjectField: "node", kinds: ["drained"] },
  join_requested: { subjectField: "node", kinds: ["member_admitted", "join_refused"] },
  session_started: { subjectField: "session", kinds: ["session_ended"] },
  auction_opened: { subjectField: "auction", kinds: ["auction_closed", "auction_cancelled"] },
};

/**
 * Returns the event in `events` (oldest first) that concludes `action`. Returns undefined if no
 * such event is known, or if a later action on the same subject precedes it.
 */
export function resultOf<E extends EventRecord>(action: E, events: readonly E[]): E | undefined {
  const rule = RESULT_RULES[action.payload.kind];
  if (rule === undefined) return undefined;
  const { subjectField, kinds } = rule;
  const subject = subjectOf(action, subjectField);
  const nextEvent = events
    .slice(events.indexOf(action) + 1)
    .find(
      (event) =>
        (subjectOf(event, subjectField) === subject ||
          event.payload.names?.includes(String(subject))) &&
        (kinds.includes(event.payload.kind) ||
          RESULT_RULES[event.payload.kind]?.subjectField === subjectField),
    );
  return nextEvent && kinds.includes(nextEvent.payload.kind) ? nextEvent : undefined;
}

function subjectOf({ origin, payload }: EventRecord, field: ResultRule["subjectField"]): unknown {
  return payload.kind === "drained" ? origin : (payload as Record<string, unknown>)[field];
}
