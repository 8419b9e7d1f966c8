// Sessions, in words and tones.

import type {
  AgentView,
  EventKind,
  NoteView,
  ParticipantRecordView,
  ParticipantState,
  SessionOutcome,
  SessionNoteKind,
  SessionRow,
  SessionState,
  SessionView,
} from "$lib/ipc/bindings";

import { acceptsMessages, type Tone } from "./agent";
import { count, percent } from "./number";
import { span } from "./time";
import { spaced, titled } from "./words";

type Mark = { label: string; tone: Tone };

export const STATES = {
  running: { label: "Running", tone: "active" },
  settled: { label: "Completed", tone: "ok" },
  unsettled: { label: "No result", tone: "idle" },
  no_quorum: { label: "No quorum", tone: "warn" },
  aborted: { label: "Aborted", tone: "bad" },
  over_budget: { label: "Over budget", tone: "warn" },
  expired: { label: "Timed out", tone: "warn" },
  cancelled: { label: "Cancelled", tone: "idle" },
} as const satisfies Record<SessionState, Mark>;

/** State of a session; while it runs, the phase that it is in. */
export function stateMark({ state, phase }: Pick<SessionRow, "state" | "phase">): Mark {
  return state === "running" ? { ...STATES.running, label: titled(phase) } : STATES[state];
}

export const PARTICIPANT_STATES = {
  idle: { label: "Not asked", tone: "idle" },
  awaited: { label: "Pending", tone: "moving" },
  answered: { label: "Responded", tone: "ok" },
  failed: { label: "Failed", tone: "bad" },
} as const satisfies Record<ParticipantState, Mark>;

export const NOTES = {
  asked: "Asked",
  answered: "Response from",
  failed: "Failed:",
  replaced: "Replaced by",
  ended: "Ended",
} as const satisfies Record<SessionNoteKind, string>;

/** What a protocol says of itself, for people: what is code there is quoted here. */
export function formatDoc(doc: string): string {
  return doc.replaceAll(/`([^`]+)`/gu, "“$1”");
}

/** What an agent answered, without the marks of JSON; as it came, if it is no object. */
export function formatReply(text: string): string {
  try {
    const answer: unknown = JSON.parse(text);
    if (typeof answer !== "object" || answer === null || Array.isArray(answer)) return text;
    return Object.entries(answer)
      .map(
        ([field, value]) =>
          `${field}: ${typeof value === "string" ? value : JSON.stringify(value)}`,
      )
      .join("; ");
  } catch {
    return text;
  }
}

/** Whether an agent may answer questions of a session: of the builtin ones, only the delegate does. */
export function canTakePart({ node, runtime }: Pick<AgentView, "node" | "runtime">): boolean {
  if (node === null || !acceptsMessages(runtime)) return false;
  return runtime.kind !== "builtin" || runtime.agent === "delegate";
}

/** How a participant stands, in a word. Who spoke in another round has answered; who was awaited when
 * the session ended is awaited no longer. */
export function participantLabel(
  participantState: ParticipantState,
  hasAnswered: boolean,
  state: SessionState,
): string {
  if (participantState === "awaited" && state !== "running")
    return state === "settled" ? "Not needed" : "No response";
  return PARTICIPANT_STATES[
    participantState === "idle" && hasAnswered ? "answered" : participantState
  ].label;
}

/** A line of the journal: who did what. */
export function describeNote(note: NoteView, relay: string | null): string {
  const who = note.agent ?? note.participants.join(", ");
  if (note.kind === "asked") return `Round ${note.round}, asked: ${who}`;
  const what = `${NOTES[note.kind]} ${who}`.trim();
  return relay === null ? what : `${what}, relayed by ${relay}`;
}

/** How far a session is, or what came out. */
export function describeSession(row: SessionRow): string {
  if (row.state !== "running") return row.summary;
  const needed = row.quorum === 0 ? "" : `, ${count(row.quorum)} needed`;
  const answered = `${count(row.answered)} of ${count(row.participants)} responded${needed}`;
  return `${row.phase}, ${answered}, ${span(row.remaining_ms)} left`;
}

export const sessionTitle = ({ id, subject }: Pick<SessionRow, "id" | "subject">): string =>
  subject === "" ? `Session ${id}` : subject;

/** Choices for a new session; what is missing is for a person to choose. */
export type SessionModel = {
  protocol: string;
  subject?: string;
  options?: Readonly<Record<string, string>>;
  participants?: readonly string[];
};

/** Choices that repeat a session. */
export const modelOf = ({ row, options, participants }: SessionView): SessionModel => ({
  protocol: row.protocol,
  subject: row.subject,
  options,
  participants: participants.map(({ agent }) => agent),
});

/** Reads a session that was exported; undefined: the text is none. */
export function readSession(text: string): SessionView | undefined {
  try {
    const view = JSON.parse(text) as Partial<SessionView> | null;
    const lists = [view?.journal, view?.participants, view?.tally?.rows];
    const whole = typeof view?.row?.id === "number" && typeof view.options === "object";
    return whole && lists.every(Array.isArray) ? (view as SessionView) : undefined;
  } catch {
    return undefined;
  }
}

/** A part in percent; a dash if there is no whole. */
export const formatShare = (part: number, whole: number): string =>
  whole === 0 ? "–" : percent((100 * part) / whole);

/** Mean of the latest ratings of an agent's answers, in percent; null: it has none. */
export function ratingOf({ feedback }: Pick<ParticipantRecordView, "feedback">): number | null {
  const sum = feedback.reduce((sum, { accuracy }) => sum + accuracy, 0);
  return feedback.length === 0 ? null : sum / feedback.length;
}

/** How large a part an amount is, in percent, for a bar. */
export function share(amount: number, of: number): number {
  return of === 0 ? 0 : Math.min(100, (100 * amount) / of);
}

/** A line of the journal at which a participant spoke or failed. */
export type Utterance = { note: NoteView; agent: string; asked: NoteView | undefined };

/** What each participant did, with the question that it answers. */
export function utterancesOf(journal: readonly NoteView[]): Utterance[] {
  return journal.flatMap((note) => {
    if (note.agent === null || (note.kind !== "answered" && note.kind !== "failed")) return [];
    const asked = journal.find(({ kind, round }) => kind === "asked" && round === note.round);
    return [{ note, agent: note.agent, asked }];
  });
}

/** Participants that accepted a proposal, for each round that asked several whether they do. */
export function acceptances(
  journal: readonly NoteView[],
): { round: number; accepted: number; asked: number }[] {
  const asked = journal.filter(
    ({ kind, participants }) => kind === "asked" && participants.length > 1,
  );
  return asked.flatMap(({ round, participants }) => {
    const own = journal.filter((note) => note.round === round && note.kind === "answered");
    const verdicts = own.flatMap(({ text }) => verdictOf(text) ?? []);
    const accepted = verdicts.filter(Boolean).length;
    return verdicts.length === 0 ? [] : [{ round, accepted, asked: participants.length }];
  });
}

/** Whether an answer accepts; undefined for an answer to another question. */
function verdictOf(text: string): boolean | undefined {
  try {
    const answer = JSON.parse(text) as { accept?: unknown } | null;
    return typeof answer?.accept === "boolean" ? answer.accept : undefined;
  } catch {
    return undefined;
  }
}

type Started = Extract<EventKind, { kind: "session_started" }>;
type Ended = Extract<EventKind, { kind: "session_ended" }>;

export function sessionStarted({ session, protocol, participants, subject }: Started): [string] {
  const about = subject === "" ? "" : `: ${subject}`;
  const by = `${spaced(protocol)} with ${count(participants)} agents`;
  return [`Session ${session} started, ${by}${about}`];
}

const OUTCOMES = {
  settled: "completed",
  unsettled: "ended without a result",
  no_quorum: "had no quorum",
  aborted: "was aborted",
  over_budget: "exceeded its budget",
  expired: "timed out",
  cancelled: "was cancelled",
} as const satisfies Record<SessionOutcome, string>;

export function sessionEnded({ session, outcome, summary }: Ended): [string] {
  return [`Session ${session} ${OUTCOMES[outcome]}${summary === "" ? "" : `: ${summary}`}`];
}
