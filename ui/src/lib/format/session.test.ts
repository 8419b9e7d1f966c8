import { expect, test } from "vitest";

import type { Runtime, SessionRow, Stdio } from "$lib/ipc/bindings";

import {
  canTakePart,
  formatDoc,
  readSession,
  describeSession,
  sessionTitle,
  stateMark,
  withParticipant,
} from "./session";

test("running session shows its phase, its responses and the remaining time", () => {
  const row: SessionRow = {
    ...{ id: 7, protocol: "vote", subject: "", phase: "voting", by: "a", at: 0 },
    ...{ participants: 5, answered: 2, quorum: 3, elapsed_ms: 1_000, remaining_ms: 41_000 },
    ...{ summary: "", tags: [] },
    state: "running",
  };
  expect(stateMark(row).label).toBe("Voting");
  expect(describeSession(row)).toBe("2 of 5 answered, 41 s left");
  expect(stateMark({ ...row, state: "settled", summary: "reject" }).label).toBe("Rejected");
  expect(sessionTitle(row)).toMatch(/^Vote of /u);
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

test("code spans in the documentation of a protocol are quoted", () => {
  expect(formatDoc("With the rule `unanimous` any dissent blocks.")).toBe(
    "With the rule “unanimous” any dissent blocks.",
  );
});

test("any person and named people replace each other", () => {
  expect(withParticipant(["person:anyone", "ada"], "person:attic")).toEqual([
    "ada",
    "person:attic",
  ]);
  expect(withParticipant(["person:a", "person:b"], "person:anyone")).toEqual(["person:anyone"]);
  expect(withParticipant(["person:a"], "person:b")).toEqual(["person:a", "person:b"]);
});
