import { expect, test } from "vitest";

import type { NoteView, ParticipantState, SessionState, SessionView } from "$lib/ipc/bindings";

import { adviceOf, turnsOf } from "./conversation";

const note = (fields: Partial<NoteView>): NoteView => ({
  ...{ at: 0, after_us: 0, round: 1, kind: "answered", agent: null },
  ...{ node: null, epoch: null, submitted_by: null, participants: [], text: "", ...fields },
});
const ask = (round: number, text: string, ...participants: string[]) =>
  note({ kind: "asked", round, text, participants, after_us: round * 100 });
const reply = (agent: string, fields: object) => note({ agent, text: JSON.stringify(fields) });

function session(
  journal: NoteView[],
  state: SessionState = "running",
  ben: ParticipantState = "answered",
) {
  const participants = [
    { agent: "ada", node: null, state: "answered", remark: "" },
    { agent: "ben", node: null, state: ben, remark: "" },
  ];
  return { row: { state, elapsed_ms: 9 }, journal, participants } as SessionView;
}

test("review reads as rounds of a proposal and its verdicts", () => {
  const turns = turnsOf(
    session([
      ...[ask(1, "proposing", "ada"), reply("ada", { proposal: "Use **rsync**", tokens: 150 })],
      ...[ask(2, "reviewing", "ben"), reply("ben", { accept: false, critique: "Take a lock" })],
      ...[ask(3, "revising", "ada"), reply("ada", { proposal: "Use flock" })],
    ]),
    String,
  );

  expect(
    turns.map(({ chapter, agent, label, text, tokens }) => [chapter, agent, label, text, tokens]),
  ).toEqual([
    ["Round 1", "ada", "Proposes", "Use **rsync**", 150],
    ["Round 1", "ben", "Objects", "Take a lock", null],
    ["Round 2", "ada", "Revises", "Use flock", null],
  ]);
  expect(turns.map(({ askedUs }) => askedUs)).toEqual([100, 200, 300]);
});

test.each([
  [{ option: "yes", reason: "ready" }, "Votes yes", "ready"],
  [{ option: null, abstain: true }, "Abstains", ""],
  [{ vote: "reject", confidence: 80 }, "0 % in favour, 80 % sure", ""],
  [{ price: 12, terms: "by noon" }, "Offers 12", "by noon"],
  [{ decline: "busy" }, "Declines", "busy"],
  [{ demands: { cpu: 3, gpu: 1 } }, "Requests", "Asks for 3 cpu and 1 gpu."],
  [{ scores: { 1: 99, 2: 70 }, reason: "Short." }, "Scores", "Short.\n\n- ben: **70 points**"],
])("response %j is put into words", (fields, label, text) => {
  expect(turnsOf(session([reply("ada", fields)]), String)).toMatchObject([{ label, text }]);
});

test("participant is awaited only while the session runs", () => {
  const labelIn = (state: SessionState) => turnsOf(session([], state, "awaited"), String)[0]?.label;

  expect(labelIn("running")).toBe("Not answered yet");
  expect(labelIn("settled")).toBe("Not needed");
  expect(labelIn("expired")).toBe("No answer");
});

test("person sees the advice of a model, and no agent passes for a person", () => {
  const participants = [
    { agent: "model/qwen3", state: "answered", kind: { model: { model: "qwen3" } }, advises: true },
    { agent: "person/fake", state: "awaited", advises: true },
    { agent: "person/desk", state: "awaited", kind: { person: { node: "a" } }, advises: false },
  ];
  const journal = [reply("model/qwen3", { option: "approve", reason: "Harmless." })];
  const vote = { ...session(journal), round: 1, participants } as SessionView;

  expect(adviceOf(vote, String)).toMatchObject([
    { speaker: "qwen3", label: "Advises approve", text: "Harmless." },
    { speaker: "person/fake" },
  ]);
  expect(turnsOf(vote, () => "you").at(-1)?.speaker).toBe("You");
});
