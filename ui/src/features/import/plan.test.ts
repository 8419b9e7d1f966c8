import { expect, test } from "vitest";

import type { ImportPlan, ImportStep } from "$lib/ipc/bindings";

import { accessText, needsOf, sentencesOf, stackWordsOf, summaryOf } from "./plan";

const secret = { kind: "secret", name: "KEY" } as const;
const plan: ImportPlan = {
  agents: [],
  schedules: [],
  scope: { kind: "listed" },
  notes: [
    { kind: "to_do", services: ["db"], text: "`covey secret set KEY`", need: secret },
    { kind: "to_do", services: ["web"], text: "`covey secret set KEY < key`", need: secret },
    {
      kind: "to_do",
      services: ["db"],
      text: "`docker compose build db`",
      need: { kind: "image", name: "db" },
    },
    { kind: "changed", services: ["db", "web"], text: "healthcheck `true`: a connection" },
  ],
};

test("notes name no command, and a field replaces its note", () => {
  expect(needsOf(plan, "secret")).toEqual([secret]);
  expect(sentencesOf(plan, "to_do")).toEqual([
    expect.stringMatching(/^db: Covey doesn't build images/),
  ]);
  expect(sentencesOf(plan, "changed")).toEqual(["db and web: healthcheck true: a connection"]);
});

test("access names the path, and the variable that the file reads", () => {
  expect(accessText({ kind: "path", path: "/etc", is_writable: false })).toBe("reads /etc");
  expect(accessText({ kind: "variable", name: "KEY" })).toBe("the variable KEY that you supply");
});

test("summary tells a first start from a change and from no change", () => {
  const step = (action: ImportStep["action"]): ImportStep => ({
    name: "web",
    subject: "agent",
    action,
    changes: [],
    has_data: false,
    diffs: [],
    question: null,
  });
  const changes = [step("change"), step("remove")];
  const outcomes = [{ ...step("change"), error: "It ended." }];

  expect(summaryOf([step("add")], [step("add")], undefined)).toBe("Covey starts 1 agent.");
  expect(summaryOf([step("keep")], [], undefined)).toBe("Your cluster already matches this file.");
  expect(summaryOf(changes, changes, outcomes)).toBe("0 of 2 changes applied.");
});

test("plan of an edited stack says that services restart", () => {
  const agents = [{ spec: { name: "web", runtime: { kind: "project" } } }];
  const step = { name: "web", action: "change" } as ImportStep;

  const words = stackWordsOf({ ...plan, agents } as ImportPlan, [step], undefined);

  expect(words?.summary).toContain("The changed services restart");
});
