// @vitest-environment happy-dom
import { beforeEach, expect, test } from "vitest";

import type { MoveState, PlanView } from "$lib/ipc/bindings";
import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { rebalance, steerReason, steerRebalance } from "./rebalance.svelte";

let fake: FakeBackend;

const plan = (state: MoveState, phase: PlanView["phase"] = "paused"): PlanView => ({
  phase,
  interval_ms: 500,
  started: 0,
  moves: [{ name: "x", from: "a", to: "b", reason: "", state, error: null }],
});

beforeEach(() => {
  fake = new FakeBackend();
  useBackend(fake);
  rebalance.plan = undefined;
});

test("plan that changes while it is read is read again", async () => {
  const responses = [plan("waiting"), plan("done")];
  fake.answer = () => responses.shift();

  const firstRead = rebalance.read();
  await rebalance.read();
  await firstRead;

  expect(fake.calls).toHaveLength(2);
  expect(rebalance.plan).toEqual(plan("done"));
  expect(rebalance.open).toBe(false);
});

test("failed request keeps the known plan, and shows the error", async () => {
  fake.answer = () => plan("waiting");
  await rebalance.read();
  fake.answer = () => {
    throw new CommandFault("busy", "", { what: "Nothing was read.", why: "Busy.", next: "" });
  };

  await rebalance.read();

  expect(rebalance.fault).toBe("Nothing was read. Busy.");
  expect(rebalance.plan).toEqual(plan("waiting"));
});

test("plan is reloaded right after it is resumed", async () => {
  let currentPlan = plan("waiting");
  fake.answer = (name) => {
    if (name !== "rebalance.steer") return currentPlan;
    currentPlan = plan("waiting", "running");
    return null;
  };

  await steerRebalance("resume");

  expect(rebalance.plan?.phase).toBe("running");
});

test("only steps that fit the status of the plan are offered", () => {
  expect(steerReason("pause")).toBe("No rebalance is in progress.");

  rebalance.plan = plan("waiting");
  expect(steerReason("pause")).toBe("Already paused.");
  expect(steerReason("resume")).toBeNull();
  expect(steerReason("abort")).toBeNull();

  rebalance.plan = plan("waiting", "running");
  expect(steerReason("resume")).toBe("Not paused.");

  rebalance.plan = plan("done", "running");
  expect(steerReason("abort")).toBe("No rebalance is in progress.");
});
