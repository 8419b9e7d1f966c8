import { expect, test } from "vitest";

import { rankItems } from "./rank";

const rankTitles = (query: string, titles: string[]): string[] =>
  rankItems(query, titles, (title) => [title, ""]);

test("matches rank as exact, prefix, word prefix, substring, then scattered letters", () => {
  const titles = ["p-l-a-n", "explanation", "the plan", "planner", "plan"];

  expect(rankTitles("plan", titles)).toEqual([
    "plan",
    "planner",
    "the plan",
    "explanation",
    "p-l-a-n",
  ]);
});

test("widely scattered letters do not match", () => {
  expect(rankTitles("abc", ["a very long text before c"])).toEqual([]);
});

test("scattered letters begin at a word, and words match with gaps between them", () => {
  expect(rankTitles("secret", ["Issue credits", "Set a secret"])).toEqual(["Set a secret"]);
  expect(rankTitles("run job", ["Run the doctor", "Run a job"])).toEqual(["Run a job"]);
});

test("keywords match where the title does not", () => {
  const matches = rankItems(
    "deploy",
    [{ title: "Start an agent", keywords: "run deploy" }],
    (item) => [item.title, item.keywords],
  );

  expect(matches).toHaveLength(1);
});
