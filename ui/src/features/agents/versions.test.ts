import { expect, test } from "vitest";

import type { SpecVersionView } from "$lib/ipc/bindings";

import { describeVersion, rollbackSentence } from "./versions";

function version(number: number, state: SpecVersionView["state"]): SpecVersionView {
  return { number, previous: null, author: "a", at: 0, changes: [], state };
}

test("failed version names the copy and the cause", () => {
  const failed = version(2, { kind: "failed", instance: "web.1", reason: "exited with code 1" });

  expect(describeVersion(failed).note).toBe("web.1: exited with code 1");
});

test("rollback states what happens to the data", () => {
  const first = version(1, { kind: "earlier" });
  const sentence = (state: SpecVersionView["state"]) =>
    rollbackSentence("notes", first, version(2, state), true);

  expect(sentence({ kind: "current" })).toContain("Its data stays");
  expect(sentence({ kind: "updating", pending: ["notes"] })).toContain("are undone");
});
