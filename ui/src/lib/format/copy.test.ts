import { expect, test } from "vitest";

import { copyMark, holdersOf } from "./copy";

test("copy with all its bytes is checked before it counts as copied", () => {
  const copy = { done_bytes: 9, total_bytes: 9, reason: null };

  expect(copyMark({ ...copy, state: "copying" }).label).toBe("Checking");
  expect(copyMark({ ...copy, state: "done" }).label).toBe("Copied");
});

test("model is offered only from computers that are reachable", () => {
  const holders = holdersOf([
    { model: "llama", node: "a" },
    { model: "llama", node: "a" },
    { model: "llama", node: "b" },
    { model: "qwen", node: null },
  ]);

  expect([...holders]).toEqual([["llama", ["a", "b"]]]);
});
