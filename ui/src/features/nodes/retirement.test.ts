import { expect, test } from "vitest";

import type { RetirementView } from "$lib/ipc/bindings";

import { retirementSteps } from "./retirement";

const view: RetirementView = { agents: ["wiki"], data: [], snapshots: 0, obstacles: [] };
const statesOf = (view: RetirementView, isRunning: boolean) =>
  retirementSteps(view, isRunning).map(({ state }) => state);

test("only the first open step is under way, and data waits for the agents", () => {
  expect(statesOf(view, false)).toEqual(["done", "done", "open", "open", "open"]);
  expect(statesOf(view, true)).toEqual(["done", "done", "running", "open", "open"]);
  expect(statesOf({ ...view, agents: [] }, true).at(-1)).toBe("running");
});

test("obstacle blocks its step, and no later step is under way", () => {
  const obstacle = { kind: "schedule", name: "backup", text: "" } as const;

  const states = statesOf({ ...view, obstacles: [obstacle] }, true);

  expect(states).toEqual(["blocked", "done", "open", "open", "open"]);
});
