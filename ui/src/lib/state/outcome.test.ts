import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { judge } from "$lib/format/outcome";
import type { AgentView } from "$lib/ipc/bindings";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { awayQuestion } from "./away.svelte";
import { bulk } from "./bulk.svelte";
import { moveAgent, restartAgent, resumeAgent, runSchedule, stopAgent } from "./commands";
import { restore } from "./data";
import { pullImages } from "./images";
import { dismiss, notices } from "./notices.svelte";
import { rollBack } from "./versions";

const web = (fields: Partial<AgentView> = {}) =>
  ({
    id: "web",
    node: "desk",
    should_run: true,
    health: "healthy",
    phase: "running",
    since: 1,
    restarts: 0,
    last_exit: null,
    waiting: [],
    ...fields,
  }) as AgentView;

const CRASHED = web({
  restarts: 1,
  last_exit_at: 2,
  last_exit: { reason: { kind: "exited", code: 1 }, tail: [], handling: false },
});

let replies: Record<string, unknown>;

beforeEach(() => {
  vi.useFakeTimers();
  replies = { "agent.list": [web()], "agent.pull": [{}], "schedule.run": { task: 7 } };
  replies["agent.logs"] = { lines: [{ text: "ValueError: ten" }] };
  const fake = new FakeBackend();
  fake.answer = (command) => replies[command] ?? null;
  useBackend(fake);
  for (const { id } of notices()) dismiss(id);
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

async function noticesAfter(seconds: number): Promise<string> {
  await vi.advanceTimersByTimeAsync(seconds * 1_000);
  return notices()
    .map(({ tone, text }) => `${tone}: ${text}`)
    .join("\n");
}

test.each([
  ["start", () => resumeAgent("web")],
  ["restart", () => restartAgent("web")],
  ["move", () => moveAgent("web", "desk")],
  ["restore", () => restore("web", "1a", "noon")],
])("%s of a program that crashes a second later fails with the cause", async (_, act) => {
  await act();
  expect(await noticesAfter(1)).toMatch(/^moving: .*…$/);

  replies["agent.list"] = [CRASHED];

  expect(await noticesAfter(3)).toMatch(/^bad: .*exited with code 1: “ValueError: ten”$/);
});

test.each([
  ["rollback", () => rollBack("web", 1)],
  ["pull", () => pullImages("web")],
])("%s is in progress during its trial, and reports a rollback", async (_, act) => {
  replies["agent.history"] = [{ state: { kind: "updating" } }];
  await act();
  expect(await noticesAfter(60)).toBe("moving: Updating web…");

  replies["agent.history"] = [{ state: { kind: "failed", reason: "no port" } }];

  expect(await noticesAfter(1)).toBe("bad: The change to web failed and was rolled back: no port");
});

test("restart names the edits that the agent has not received", async () => {
  replies["agent.unsent_edits"] = { files: ["web.py"], folder: "/srv", command: "covey start web" };

  await restartAgent("web");

  expect(await noticesAfter(1)).toMatch(/warn: .* changes to web\.py.* in \/srv: covey start web/);
  expect(await noticesAfter(60)).toBe("");
});

test("stop replaces a start, and is done only when the program has ended", async () => {
  await resumeAgent("web");
  await stopAgent("web");
  replies["agent.list"] = [web({ should_run: false, phase: "stopping" })];
  expect(await noticesAfter(60)).toBe("moving: Stopping web…");

  replies["agent.list"] = [web({ should_run: false, phase: null })];

  expect(await noticesAfter(1)).toBe("ok: Stopped web");
});

test("agent without a computer is neither a success nor a failure", async () => {
  replies["agent.list"] = [web({ health: "waiting", phase: null, waiting: ["pi is off"] })];

  await resumeAgent("web");

  expect(await noticesAfter(16)).toBe("warn: web is waiting: pi is off");
});

test("neither the old instance nor its crash is the outcome of a restart", () => {
  const toneOf = (agent: AgentView) =>
    judge({ kind: "restart" }, { name: "web", before: [CRASHED], now: [agent], nodeName: String })
      ?.tone;

  expect(toneOf(CRASHED)).toBe("warn");
  expect(toneOf({ ...CRASHED, since: 5, restarts: 0 })).toBe("ok");
});

test("move of a program says that it can still be undone", () => {
  const before = [web({ node: "pi", runtime: { kind: "program" } as AgentView["runtime"] })];

  const verdict = judge(
    { kind: "move", to: "desk" },
    { name: "web", before, now: [web()], nodeName: String },
  );

  expect(verdict?.text).toMatch(/running on desk.*undo the move/);
});

test("run of a schedule reports its own end", async () => {
  const runs = [
    { task: 6, state: "done" },
    { task: 7, state: "failed", reason: "no disk" },
  ];
  replies["schedule.list"] = [{ name: "backup", runs }];

  await runSchedule("backup");

  expect(await noticesAfter(1)).toBe("bad: backup failed: no disk");
});

test("restart of several agents counts a crash as a failure", async () => {
  replies["agent.list"] = [CRASHED, web({ id: "db" })];

  void bulk.restart(["web", "db"]);

  expect(await noticesAfter(3)).toBe("bad: Restart: 1 agent done, 1 agent failed");
});

test("cancelled action is no failure", async () => {
  vi.spyOn(awayQuestion, "ask").mockResolvedValue(false);

  await pullImages("web");
  await bulk.stop(["web"]);

  expect(await noticesAfter(1)).toBe("");
  expect(bulk.steps[0]?.state).toBe("cancelled");
});
