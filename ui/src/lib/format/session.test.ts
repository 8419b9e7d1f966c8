import { expect, test } from "vitest";

import type { NoteView, Runtime, SessionRow, Stdio } from "$lib/ipc/bindings";

import {
  acceptances,
  canTakePart,
  formatDoc,
  describeNote,
  readSession,
  formatReply,
  describeSession,
  participantLabel,
  stateMark,
} from "./session";

const note = (overrides: Partial<NoteView>): NoteView => ({
  ...{ at: 0, after_us: 0, round: 2, kind: "answered", agent: null },
  ...{ node: null, epoch: null, submitted_by: null, participants: [], text: "", ...overrides },
});

test("reply is shown without JSON punctuation, and other text unchanged", () => {
  const answer = formatReply('{"vote": "approve", "confidence": 80, "demands": {"cpu": 3}}');
  expect(answer).toBe('vote: approve; confidence: 80; demands: {"cpu":3}');
  expect(formatReply("did not answer in time")).toBe("did not answer in time");
  expect(formatReply("[1]")).toBe("[1]");
});

test("participant is awaited only while the session runs", () => {
  expect(participantLabel("awaited", false, "running")).toBe("Pending");
  expect(participantLabel("awaited", false, "settled")).toBe("Not needed");
  expect(participantLabel("awaited", false, "expired")).toBe("No response");
  expect(participantLabel("idle", true, "running")).toBe("Responded");
});

test("running session shows its phase, its responses and the remaining time", () => {
  const row: SessionRow = {
    ...{ id: 7, protocol: "vote", subject: "", phase: "voting", by: "a", at: 0 },
    ...{ participants: 5, answered: 2, quorum: 3, elapsed_ms: 1_000, remaining_ms: 41_000 },
    ...{ summary: "", tags: [] },
    state: "running",
  };
  expect(stateMark(row).label).toBe("Voting");
  expect(describeSession(row)).toBe("voting, 2 of 5 responded, 3 needed, 41 s left");
});

test("convergence counts the acceptances of rounds that ask several agents", () => {
  const round = (round: number, ...texts: string[]) => [
    note({ round, kind: "asked", participants: texts.map((_, i) => `agent-${i}`) }),
    ...texts.map((text) => note({ round, text })),
  ];
  const journal = [
    ...round(1, '{"proposal": "a"}'),
    ...round(2, '{"accept": true}', '{"accept": false, "critique": "b"}'),
    ...round(3, '{"price": 5}', "did not run"),
    ...round(4, '{"accept": true}', '{"accept": true}'),
  ];

  expect(acceptances(journal)).toEqual([
    { round: 2, accepted: 1, asked: 2 },
    { round: 4, accepted: 2, asked: 2 },
  ]);
});

test("exported session is read, and any other file is not", () => {
  const lists = { journal: [], participants: [], tally: { rows: [] } };
  const session = { row: { id: 7 }, options: {}, ...lists };

  expect(readSession(JSON.stringify(session))).toEqual(session);
  expect(readSession('{"row": {"id": 7}}')).toBeUndefined();
  expect(readSession("a text")).toBeUndefined();
});

test("only agents that can answer are offered", () => {
  const builtin = (agent: "delegate" | "echo") => ({ kind: "builtin", agent }) as const;
  const program = (stdio: Stdio): Runtime => ({
    kind: "program",
    command: ["a"],
    env: {},
    files: [],
    stdio,
  });
  expect(canTakePart({ node: "a", runtime: builtin("delegate") })).toBe(true);
  expect(canTakePart({ node: "a", runtime: builtin("echo") })).toBe(false);
  expect(canTakePart({ node: "a", runtime: program("json_rpc") })).toBe(true);
  expect(canTakePart({ node: "a", runtime: program("log") })).toBe(false);
  expect(canTakePart({ node: null, runtime: builtin("delegate") })).toBe(false);
});

test("journal entry names the agent, its action and the relaying node", () => {
  expect(describeNote(note({ kind: "asked", participants: ["ada", "ben"] }), null)).toBe(
    "Round 2, asked: ada, ben",
  );
  expect(describeNote(note({ agent: "ada" }), "attic")).toBe("Response from ada, relayed by attic");
  expect(describeNote(note({ kind: "ended" }), null)).toBe("Ended");
});

test("code spans in the documentation of a protocol are quoted", () => {
  expect(formatDoc("With the rule `unanimous` any dissent blocks.")).toBe(
    "With the rule “unanimous” any dissent blocks.",
  );
});
