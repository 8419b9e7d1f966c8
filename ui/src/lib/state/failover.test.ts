// @vitest-environment happy-dom
import { afterEach, expect, test, vi } from "vitest";

import type { AgentView } from "$lib/ipc/bindings";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { cluster } from "./cluster.svelte";
import { progressOf, testFailover } from "./failover.svelte";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("agent has arrived once it runs there and no longer moves", () => {
  const agent = { node: "attic", phase: "running" } as const;

  expect(progressOf(agent, "attic")).toBe("there");
  // A service starts there while the old instance still serves.
  expect(progressOf({ ...agent, moving_to: "studio" }, "studio")).toBe("moving");
  expect(progressOf({ ...agent, phase: "starting" }, "attic")).toBe("moving");
  // The move failed if the target refused the agent, or another computer took it.
  expect(progressOf(agent, "studio")).toBe("elsewhere");
  expect(progressOf(undefined, "attic")).toBe("moving");
});

test("closing the page during a failover test restores the agent's preference", () => {
  vi.useFakeTimers();
  const fake = new FakeBackend();
  useBackend(fake);
  const agent = { node: "attic", pin: null, phase: "running" } as AgentView;
  vi.spyOn(cluster, "agent").mockReturnValue(agent);

  void testFailover("web", "studio");
  dispatchEvent(new Event("pagehide"));

  expect(fake.calls.map(({ args }) => args)).toEqual([
    { name: "web", to: "studio" },
    { name: "web", to: null },
  ]);
});
