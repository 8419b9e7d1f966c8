import { expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { bulk } from "./bulk.svelte";

test("failing agent is listed with its cause, and the others still run", async () => {
  const message = "There is no agent b.";
  const fake = new FakeBackend();
  fake.answer = (command, args) => {
    if (command === "agent.list") return ["a", "c"].map((id) => ({ id, phase: null }));
    if ((args as { name: string }).name === "b") {
      throw new CommandFault("unknown_agent", message);
    }
    return null;
  };
  useBackend(fake);

  const completion = bulk.stop(["a", "b", "c"]);
  expect(bulk.steps.map(({ state }) => state)).toEqual(["running", "waiting", "waiting"]);
  await completion;

  expect(bulk.running).toBe(false);
  expect(bulk.steps.map(({ state }) => state)).toEqual(["done", "failed", "done"]);
  expect(bulk.steps[1]?.fault).toBe(message);
});
