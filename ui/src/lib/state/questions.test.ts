import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { questions } from "./questions.svelte";

test("form of a shown question is read once, and again in another cluster", async () => {
  const fake = new FakeBackend();
  fake.answer = () => [{ id: 3, form: "approval" }];
  useBackend(fake);
  const summary = { id: 3, text: "Deploy?", agent: null, at: 1 };

  await questions.read([summary]);
  await questions.read([summary]);
  expect(fake.calls).toEqual([{ name: "person.questions", args: { question: 3 } }]);
  expect(questions.get(summary)?.form).toBe("approval");

  const otherClusterSummary = { ...summary, at: 2 };
  expect(questions.get(otherClusterSummary)).toBeUndefined();
  await questions.read([otherClusterSummary]);
  expect(questions.get(otherClusterSummary)?.form).toBe("approval");
  expect(questions.get(summary)).toBeUndefined();
});
