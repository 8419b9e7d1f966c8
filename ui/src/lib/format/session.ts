// Labels and tones for sessions.

import type {
  AgentView,
  NodeView,
  ParticipantRecordView,
  SessionRow,
  SessionState,
  SessionView,
} from "$lib/ipc/bindings";

import { acceptsMessages, type Tone } from "./agent";
import { isPerson, parseFields, speakerOf } from "./conversation";
import { count, percent, pluralize } from "./number";
import { type PersonName, verbFor } from "./people";
import { dayOfYear, minuteOfDay, span } from "./time";
import { capitalized, toTitle } from "./text";

type Mark = { label: string; tone: Tone };

export const STATES = {
  running: { label: "Running", tone: "active" },
  settled: { label: "Completed", tone: "ok" },
  unsettled: { label: "No result", tone: "idle" },
  no_quorum: { label: "Too few answers", tone: "warn" },
  aborted: { label: "Aborted", tone: "bad" },
  over_budget: { label: "Over budget", tone: "warn" },
  expired: { label: "Timed out", tone: "warn" },
  cancelled: { label: "Cancelled", tone: "idle" },
} as const satisfies Record<SessionState, Mark>;

/** Results of votes that fit in the place of the state. */
const VERDICTS = new Map<string | undefined, Mark>([
  ["approve", { label: "Approved", tone: "ok" }],
  ["reject", { label: "Rejected", tone: "warn" }],
  ["yes", { label: "Yes", tone: "ok" }],
  ["no", { label: "No", tone: "warn" }],
]);

/** Returns the state of a session: its phase while it runs, and the verdict after a vote. */
export function stateMark({ state, phase, protocol, summary }: SessionRow): Mark {
  if (state === "running") return { ...STATES.running, label: toTitle(phase) };

  const isDecidedVote = state === "settled" && protocol === "vote";
  return (isDecidedVote ? VERDICTS.get(summary.split(",")[0]) : undefined) ?? STATES[state];
}

/** Names of the protocols in plain words. */
const PROTOCOLS: Record<string, string> = {
  vote: "Vote",
  weighted: "Weighted vote",
  contract_net: "Call for offers",
  allocation: "Fair shares",
  review: "Review",
  panel: "Best answer",
  majority: "Agreeing answers",
};

export const protocolLabel = (protocol: string): string => PROTOCOLS[protocol] ?? toTitle(protocol);

/** Purposes of the protocols in plain words. */
const PURPOSES: Record<string, string> = {
  vote: "Each participant picks one of the possible answers, and the votes are counted.",
  weighted: "Each participant says how much it agrees. Those with a good record count more.",
  contract_net: "Agents name their price for a task, and the best offer gets it.",
  allocation: "Agents say how much they need of something scarce, and each gets a fair share.",
  review: "One participant writes a text, and improves it until the others accept it.",
  panel: "Participants answer a question on their own, and then score the answers of the others.",
  majority:
    "Each participant gives a short answer independently. An answer wins if more than half agree.",
};

export const describeProtocol = (protocol: string, doc: string): string =>
  PURPOSES[protocol] ?? formatDoc(doc);

/** Formats the documentation of a protocol, with code spans in quotes. */
export function formatDoc(doc: string): string {
  return doc.replaceAll(/`([^`]+)`/gu, "“$1”").replaceAll("_", " ");
}

/**
 * Returns `true` if an agent can take part in a session. Of the built-in agents, only the delegate
 * can.
 */
export function canTakePart({ node, runtime }: Pick<AgentView, "node" | "runtime">): boolean {
  if (node === null || !acceptsMessages(runtime)) return false;
  return runtime.kind !== "builtin" || runtime.agent === "delegate";
}

/** Agent, model or person that may take part. The node knows it as `id`. */
export type Candidate = {
  id: string;
  label: string;
  kind: "agent" | "model" | "person";
  capabilities: readonly string[];
};

/** Participant that stands for the first person who answers. */
export const ANY_PERSON = "person:anyone";

type Computer = Pick<NodeView, "id" | "name" | "role">;

/** Returns the participant for the user of a computer: by its name, unless that is ambiguous. */
function personAt(node: string | null, computers: readonly Computer[]): string {
  if (node === null) return ANY_PERSON;
  const name = computers.find(({ id }) => id === node)?.name ?? node;
  const namesakes = computers.filter((other) => other.name.toLowerCase() === name.toLowerCase());
  return `person:${namesakes.length > 1 || name === "anyone" ? node : name}`;
}

/** Lists the agents, models and people that may take part. */
export function candidatesOf(
  agents: readonly Pick<AgentView, "id" | "capabilities">[],
  models: readonly string[],
  computers: readonly Computer[],
  personName: PersonName,
): Candidate[] {
  const other = (kind: Candidate["kind"], id: string, label: string): Candidate => ({
    ...{ id, label, kind },
    capabilities: [],
  });
  const people = computers.filter(({ role }) => role !== "observer");
  const labelOf = ({ id, name }: Computer) => {
    const person = capitalized(personName(id));
    const hasSeveral = people.some(
      (other) => other.id !== id && personName(other.id) === personName(id),
    );
    return hasSeveral ? `${person} (${name})` : person;
  };

  return [
    other("person", ANY_PERSON, "Any person"),
    ...people.map((computer) => other("person", personAt(computer.id, people), labelOf(computer))),
    ...models.map((model) => other("model", `model:${model}`, `Model ${model}`)),
    ...agents.map(({ id, capabilities }) => ({ ...other("agent", id, id), capabilities })),
  ];
}

/** Adds a participant. "Any person" and named people exclude each other: nobody votes twice. */
export function withParticipant(invited: readonly string[], added: string): readonly string[] {
  const overlaps = (id: string) =>
    [id, added].includes(ANY_PERSON) && [id, added].every((name) => name.startsWith("person:"));
  return [...invited.filter((id) => id !== added && !overlaps(id)), added];
}

/** Returns the default time to answer in seconds, which suits the slowest participant. */
export function answerSeconds(participants: readonly string[]): number {
  const has = (prefix: string) => participants.some((id) => id.startsWith(prefix));
  return has("person:") ? 3_600 : has("model:") ? 300 : 10;
}

/** Text that follows the subject of a session. */
export type SubjectDocument = { name: string; text: string };

/** Appends a document to a subject, as the command line does. */
export const wholeSubject = (subject: string, document: SubjectDocument | undefined): string =>
  [subject.trim(), document?.text ?? ""].filter((text) => text !== "").join("\n\n");

/** Describes the progress or the outcome of a session. */
export function describeSession(row: SessionRow): string {
  if (row.state !== "running") return row.summary.charAt(0).toUpperCase() + row.summary.slice(1);
  return `${count(row.answered)} of ${count(row.participants)} answered, ${span(row.remaining_ms)} left`;
}

/** States the result of a session in a sentence, or its progress. */
export function describeResult(session: SessionView, personName: PersonName): string {
  const { row, end, tally, text } = session;
  const { winner, price } = parseFields(end?.kind === "finished" ? end.result : "");
  if (row.state === "settled" && typeof winner === "string") {
    const votes = tally.rows.find(({ label }) => label === winner);
    if (typeof price === "number") return `${winner} gets the task, at a price of ${count(price)}.`;
    if (votes?.max === 1) return `The answer is “${winner}”.`;
    if (votes)
      return `The answer is “${winner}”, with ${count(votes.amount)} of ${pluralize(votes.max, "vote")}.`;
  }
  const [leader] = tally.rows;
  if (row.state === "settled" && row.protocol === "majority" && leader) {
    return `${count(leader.amount)} of ${pluralize(leader.max, "answer")} agree.`;
  }
  if (row.state === "settled" && row.protocol === "review" && text?.author) {
    return `${speakerOf(session, text.author, personName)} wrote the text, and the reviewers accepted it.`;
  }
  return `${describeSession(row)}.`;
}

/** Explains in a sentence how a session reaches its result. */
export function describeRules(session: SessionView, personName: PersonName): string {
  const { row, options, participants, tally } = session;
  const voters = participants.filter(({ advises }) => !advises);
  const advice = voters.length < participants.length ? " Models and agents only advise." : "";
  const onlyPeople = voters.every(isPerson);
  if (onlyPeople && voters.length === 1) return `One person decides.${advice}`;

  const noun = participants.some(({ kind }) => kind !== undefined) ? "participant" : "agent";
  const agents = onlyPeople ? `${count(voters.length)} people` : pluralize(voters.length, noun);
  const author = speakerOf(session, participants[0]?.agent ?? "One agent", personName);
  const rules: Record<string, string> = {
    vote: `Vote of ${agents}. An answer wins with ${tally.threshold ? `${tally.threshold.label} of the votes` : "the most votes"}.`,
    weighted: `Weighted vote of ${agents}. It passes with ${tally.threshold?.label ?? "enough support"}.`,
    contract_net: `Call for offers to ${agents}. The ${options["award"] === "highest_price" ? "highest" : "lowest"} price gets the task.`,
    allocation: `Resources are shared fairly among ${agents}.`,
    review: `${author} ${verbFor(author, "write")}, and every reviewer must accept. At most ${pluralize(Number(options["rounds"] ?? 1), "round")}.`,
    panel: `${agents} answer and judge. The best score wins.`,
    majority: `Independent answers of ${agents}. An answer wins with more than half.`,
  };
  return (rules[row.protocol] ?? `${protocolLabel(row.protocol)} with ${agents}.`) + advice;
}

/** Returns the first line of the subject of a session, or else its kind and the time of its start. */
export const sessionTitle = ({
  subject,
  protocol,
  at,
}: Pick<SessionRow, "subject" | "protocol" | "at">): string =>
  subject === ""
    ? `${protocolLabel(protocol)} of ${dayOfYear(at)}, ${minuteOfDay(at)}`
    : (subject.trim().split("\n")[0] ?? "");

/** Initial values for a new session. The user chooses the missing values. */
export type SessionPreset = {
  protocol: string;
  subject?: string;
  document?: SubjectDocument;
  options?: Readonly<Record<string, string>>;
  participants?: readonly string[];
};

/** Returns the values that repeat a session, whose whole subject is `subject`. */
export function presetOf(
  { row, options, participants }: SessionView,
  subject: string,
  computers: readonly Computer[],
): SessionPreset {
  const isLine = subject === row.subject && !subject.includes("\n");
  return {
    protocol: row.protocol,
    ...(isLine ? { subject } : { document: { name: `session-${row.id}.txt`, text: subject } }),
    options,
    participants: participants.map(({ agent, kind }) => {
      if (kind === undefined) return agent;
      return "model" in kind ? `model:${kind.model.model}` : personAt(kind.person.node, computers);
    }),
  };
}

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
