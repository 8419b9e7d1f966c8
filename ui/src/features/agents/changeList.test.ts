import { expect, test } from "vitest";

import { describeEdit } from "./changeList";
import { type Draft, emptyDraft, toSpec } from "./spec";

test("edit lists a new secret once, and uses the words of the form", () => {
  const before: Draft = { ...emptyDraft("program"), policy: "permanent" };
  const after: Draft = { ...before, policy: "transient", secrets: [{ key: "KEY", value: "1" }] };

  expect(describeEdit(toSpec(before), toSpec(after), after)).toEqual([
    { path: "Restart policy", from: "always", to: "on failure" },
    { path: "Secret KEY", from: "–", to: "new value" },
  ]);
});
