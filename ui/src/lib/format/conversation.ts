// Reads the journal of a session as a conversation.

import type { NodeView, NoteView, ParticipantView, SessionView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count, pluralize } from "./number";
import type { PersonName } from "./people";
import { capitalized, joinList, toTitle } from "./text";

type Fields = Record<string, unknown>;
type Statement = {
  label: string;
  tone: Tone;
  /** Words of the participant, in Markdown. */
  text: string;
};

/** Contribution of a participant, or the wait for it. */
export type Turn = Statement & {
  agent: string;
  /** Name of the participant on the screen. */
  speaker: string;
  node: string | null;
  isPerson: boolean;
  /** Position of the agent among the participants. */
  seat: number;
  state: "answered" | "failed" | "awaited" | "unheard";
  /** Heading of the part of the conversation. */
  chapter: string;
  /** Remark of the protocol, such as the weight of a vote. */
  remark: string;
  /** Times of the request and of its end, in microseconds since the start. */
  askedUs: number;
  endedUs: number;
  tokens: number | null;
};

const CHAPTERS: Record<string, string> = {
  voting: "Votes",
  bidding: "Offers",
  awarding: "Award",
  demands: "Requests",
  answering: "Answers",
  judging: "Scores",
};
const OPTION_TONES: Record<string, Tone> = { yes: "ok", approve: "ok", no: "warn", reject: "warn" };
const NAMED_VOTES: Record<string, number> = { approve: 100, neutral: 50, reject: 0 };

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const entriesOf = (value: unknown) => (isFields(value) ? Object.entries(value) : []);

/** Names a participant outside its session: `person/attic` is "Ann (attic)" or "Person at attic". */
export function participantName(name: string, computers: readonly NodeView[]): string {
  if (name === "person/anyone") return "Any person";

  const computer = computers.find((node) => `person/${node.name.toLowerCase()}` === name);
  if (computer?.person !== undefined) return `${computer.person} (${computer.name})`;
  return name.replace(/^person\//u, "Person at ").replace(/^model\//u, "");
}

/**
 * Names a participant at the beginning of a sentence. A person is the one who answered, or else the
 * one who is asked. No agent passes for a person or a model by its name.
 */
export function speakerOf(
  { participants }: SessionView,
  name: string,
  personName: PersonName,
): string {
  const { kind, node, device } = participants.find(({ agent }) => agent === name) ?? {};
  if (kind === undefined) return name;

  const at = "person" in kind ? (node ?? kind.person.node) : null;
  return at === null ? participantName(name, []) : capitalized(personName(at, device));
}

/** Parses a JSON object; any other text has no fields. */
export function parseFields(text: string): Fields {
  try {
    const value: unknown = JSON.parse(text);
    return isFields(value) ? value : {};
  } catch {
    return {};
  }
}

/** Puts a response into words. The fields of the response identify the request. */
function statementOf(
  note: NoteView,
  phase: string,
  session: SessionView,
  personName: PersonName,
): Statement {
  const { participants } = session;
  const fields = parseFields(note.text);
  const { option, abstain, vote, confidence, price, decline, accept, proposal, answer } = fields;
  const { reason, terms, critique, demands, scores } = fields;
  const say = (label: string, tone: Tone, text = reason) => ({
    label,
    tone,
    text: textOf(text),
  });

  if (typeof option === "string") {
    const isAdvice = participants.some(({ agent, advises }) => agent === note.agent && advises);
    return say(`${isAdvice ? "Advises" : "Votes"} ${option}`, OPTION_TONES[option] ?? "active");
  }
  if (abstain === true) return say("Abstains", "idle");
  if (vote !== undefined) {
    const approval = NAMED_VOTES[textOf(vote)] ?? Number(vote);
    const certainty = confidence === undefined ? "" : `, ${Number(confidence)} % sure`;
    const label = `${approval} % in favour${certainty}`;
    return say(label, approval === 50 ? "idle" : approval > 50 ? "ok" : "warn");
  }
  if (typeof price === "number") return say(`Offers ${count(price)}`, "active", terms);
  if (decline !== undefined) return say("Declines", "idle", decline);
  if (accept === true) return say("Accepts", "ok", critique ?? reason);
  if (accept === false)
    return say(phase === "awarding" ? "Refuses" : "Objects", "warn", critique ?? reason);
  if (proposal !== undefined)
    return say(phase === "revising" ? "Revises" : "Proposes", "active", proposal);
  if (answer !== undefined)
    return say("Answers", "active", `${textOf(answer)}\n\n${textOf(reason)}`.trim());
  if (demands !== undefined) {
    const amounts = entriesOf(demands).map(([name, amount]) => `${count(Number(amount))} ${name}`);
    return say("Requests", "active", `Asks for ${joinList(amounts).join("") || "nothing"}.`);
  }
  if (scores !== undefined) {
    // Judges see the answers by number, and the score for a judge's own answer does not count.
    const lines = entriesOf(scores).flatMap(([number, points]) => {
      const author = participants[Number(number) - 1]?.agent ?? `Answer ${number}`;
      return author === note.agent
        ? []
        : [
            `- ${speakerOf(session, author, personName)}: **${pluralize(Number(points), "point")}**`,
          ];
    });
    return say("Scores", "active", `${textOf(reason)}\n\n${lines.join("\n")}`.trim());
  }
  return say("Answers", "active", note.text);
}

/** Returns the part of a participant's remark that the response itself does not contain. */
function remarkOf({ row, participants }: SessionView, agent: string): string {
  const remark = participants.find((participant) => participant.agent === agent)?.remark ?? "";
  if (row.protocol === "allocation" && row.state === "settled" && remark !== "")
    return `Gets ${remark}`;
  return row.protocol === "weighted"
    ? toTitle(/only advises|counts for .*? of the result/u.exec(remark)?.[0] ?? "")
    : "";
}

/** Returns the contributions in order, followed by those that are missing from the last round. */
export function turnsOf(session: SessionView, personName: PersonName): Turn[] {
  const { row, journal, participants } = session;
  const agents = participants.map(({ agent }) => agent);
  const seats = [...new Set([...agents, ...journal.flatMap(({ agent }) => agent ?? [])])];
  const askedAt = new Map<string, number>();
  const turns: Turn[] = [];
  let request: NoteView | undefined;
  let proposals = 0;

  const add = (agent: string, state: Turn["state"], statement: Statement, note?: NoteView) => {
    const phase = request?.text ?? "";
    const { tokens } = parseFields(note?.text ?? "");
    turns.push({
      ...{ ...statement, agent, state, seat: seats.indexOf(agent) },
      speaker: speakerOf(session, agent, personName),
      node: note?.node ?? participants[agents.indexOf(agent)]?.node ?? null,
      isPerson: participants.filter(isPerson).some((person) => person.agent === agent),
      chapter: proposals > 0 ? `Round ${proposals}` : (CHAPTERS[phase] ?? toTitle(phase)),
      remark: state === "answered" ? remarkOf(session, agent) : "",
      askedUs: askedAt.get(agent) ?? request?.after_us ?? 0,
      endedUs: note?.after_us ?? row.elapsed_ms * 1_000,
      tokens: typeof tokens === "number" ? tokens : null,
    });
  };

  for (const note of journal) {
    if (note.kind === "asked") {
      if (note.round !== request?.round && ["proposing", "revising"].includes(note.text))
        proposals += 1;
      request = note;
      for (const agent of note.participants) askedAt.set(agent, note.after_us);
    } else if (note.kind === "replaced") {
      askedAt.set(note.text, note.after_us);
      const failure = turns.findLast(({ agent }) => agent === note.agent);
      if (failure) failure.remark = `${note.text} steps in`;
    } else if (note.kind === "answered" && note.agent !== null) {
      add(
        note.agent,
        "answered",
        statementOf(note, request?.text ?? "", session, personName),
        note,
      );
    } else if (note.kind === "failed" && note.agent !== null) {
      const text = `${speakerOf(session, note.agent, personName).replace("Any person", "People")} ${note.text}.`;
      add(note.agent, "failed", { label: "No answer", tone: "bad", text }, note);
    }
  }
  for (const { agent } of participants.filter(({ state }) => state === "awaited")) {
    const label = row.state === "settled" ? "Not needed" : "No answer";
    if (row.state === "running")
      add(agent, "awaited", { label: "Not answered yet", tone: "moving", text: "" });
    else add(agent, "unheard", { label, tone: "idle", text: "" });
  }
  return turns;
}

/** Returns what the others say in the current round, for a person whose turn it is. */
export function adviceOf(session: SessionView, personName: PersonName): Turn[] {
  // The authors and the judges of a panel work independently.
  if (session.row.protocol === "panel") return [];

  const journal = session.journal.filter(({ round }) => round === session.round);
  const people = session.participants.filter(isPerson).map(({ agent }) => agent);
  return turnsOf({ ...session, journal }, personName).filter(
    ({ agent, state }) => state !== "awaited" || !people.includes(agent),
  );
}

export const isPerson = ({ kind }: ParticipantView): boolean =>
  kind !== undefined && "person" in kind;
