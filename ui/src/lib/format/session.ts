// Labels and tones for sessions.

import type {
  AgentView,
  NoteView,
  ParticipantRecordView,
  ParticipantState,
  SessionNoteKind,
  SessionRow,
  SessionState,
  SessionView,
} from "$lib/ipc/bindings";

import { acceptsMessages, type Tone } from "./agent";
import { count, percent } from "./number";
import { span } from "./time";
import { toTitle } from "./text";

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

/** Returns the state of a session, or its phase while it runs. */
export function stateMark({ state, phase }: Pick<SessionRow, "state" | "phase">): Mark {
  return state === "running" ? { ...STATES.running, label: toTitle(phase) } : STATES[state];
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

/** Formats the documentation of a protocol, with code spans in quotes. */
export function formatDoc(doc: string): string {
  return doc.replaceAll(/`([^`]+)`/gu, "“$1”");
}

/**
 * Formats an agent's reply without JSON punctuation. A text that is no JSON object stays unchanged.
 */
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

/**
 * Returns `true` if an agent can take part in a session. Of the built-in agents, only the delegate
 * can.
 */
export function canTakePart({ node, runtime }: Pick<AgentView, "node" | "runtime">): boolean {
  if (node === null || !acceptsMessages(runtime)) return false;
  return runtime.kind !== "builtin" || runtime.agent === "delegate";
}

/**
 * Returns the status label of a participant. A reply in any round counts as answered, and an ended
 * session awaits no participant.
 */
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

/** Describes an entry of the journal. */
export function describeNote(note: NoteView, relay: string | null): string {
  const agentNames = note.agent ?? note.participants.join(", ");
  if (note.kind === "asked") return `Round ${note.round}, asked: ${agentNames}`;
  const description = `${NOTES[note.kind]} ${agentNames}`.trim();
  return relay === null ? description : `${description}, relayed by ${relay}`;
}

/** Describes the progress or the outcome of a session. */
export function describeSession(row: SessionRow): string {
  if (row.state !== "running") return row.summary;
  const quorumText = row.quorum === 0 ? "" : `, ${count(row.quorum)} needed`;
  const progressText = `${count(row.answered)} of ${count(row.participants)} responded${quorumText}`;
  return `${row.phase}, ${progressText}, ${span(row.remaining_ms)} left`;
}

export const sessionTitle = ({ id, subject }: Pick<SessionRow, "id" | "subject">): string =>
  subject === "" ? `Session ${id}` : subject;

/** Initial values for a new session. The user chooses the missing values. */
export type SessionPreset = {
  protocol: string;
  subject?: string;
  options?: Readonly<Record<string, string>>;
  participants?: readonly string[];
};

/** Returns the values that repeat a session. */
export const presetOf = ({ row, options, participants }: SessionView): SessionPreset => ({
  protocol: row.protocol,
  subject: row.subject,
  options,
  participants: participants.map(({ agent }) => agent),
});

/** Parses an exported session; undefined if the text is invalid. */
export function readSession(text: string): SessionView | undefined {
  try {
    const view = JSON.parse(text) as Partial<SessionView> | null;
    const lists = [view?.journal, view?.participants, view?.tally?.rows];
    const hasHeader = typeof view?.row?.id === "number" && typeof view.options === "object";
    return hasHeader && lists.every(Array.isArray) ? (view as SessionView) : undefined;
  } catch {
    return undefined;
  }
}

/** Formats a percentage; a dash if `total` is zero. */
export const formatShare = (part: number, total: number): string =>
  total === 0 ? "–" : percent((100 * part) / total);

/** Returns the mean accuracy in an agent's latest ratings, in percent; null without ratings. */
export function ratingOf({ feedback }: Pick<ParticipantRecordView, "feedback">): number | null {
  const sum = feedback.reduce((sum, { accuracy }) => sum + accuracy, 0);
  return feedback.length === 0 ? null : sum / feedback.length;
}

/** Returns `amount` as a percentage of `total`, capped at 100. */
export function percentOf(amount: number, total: number): number {
  return total === 0 ? 0 : Math.min(100, (100 * amount) / total);
}

/** Entry of the journal in which a participant replied or failed. */
export type Utterance = { note: NoteView; agent: string; asked: NoteView | undefined };

/** Returns the reply or failure of each participant, with the request that it belongs to. */
export function utterancesOf(journal: readonly NoteView[]): Utterance[] {
  return journal.flatMap((note) => {
    if (note.agent === null || (note.kind !== "answered" && note.kind !== "failed")) return [];
    const request = journal.find(({ kind, round }) => kind === "asked" && round === note.round);
    return [{ note, agent: note.agent, asked: request }];
  });
}

/** Counts the participants that accepted a proposal, for each round that asked several. */
export function acceptances(
  journal: readonly NoteView[],
): { round: number; accepted: number; asked: number }[] {
  const requests = journal.filter(
    ({ kind, participants }) => kind === "asked" && participants.length > 1,
  );
  return requests.flatMap(({ round, participants }) => {
    const responses = journal.filter((note) => note.round === round && note.kind === "answered");
    const verdicts = responses.flatMap(({ text }) => verdictOf(text) ?? []);
    const accepted = verdicts.filter(Boolean).length;
    return verdicts.length === 0 ? [] : [{ round, accepted, asked: participants.length }];
  });
}

/** Returns `true` if a reply accepts; undefined for a reply to another question. */
function verdictOf(text: string): boolean | undefined {
  try {
    const answer = JSON.parse(text) as { accept?: unknown } | null;
    return typeof answer?.accept === "boolean" ? answer.accept : undefined;
  } catch {
    return undefined;
  }
}
