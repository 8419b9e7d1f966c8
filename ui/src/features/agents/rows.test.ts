// @vitest-environment happy-dom
import { expect, test } from "vitest";

import type { AgentView, EventKind, ProblemView } from "$lib/ipc/bindings";

import { protectionOf } from "./protection";
import { removedOf } from "./removed";
import { agentRows, attentionRank, groupsOf } from "./rows";

const agent = (id: string, change: Partial<AgentView> = {}): AgentView => ({
  id,
  kind: "builtin",
  runtime: { kind: "builtin", agent: "echo" },
  ports: [],
  capabilities: [],
  restart: { policy: "permanent", max_restarts: 5, window_ms: 60_000, backoff_ms: 100 },
  should_run: true,
  phase: "running",
  health: "healthy",
  since: 0,
  node: "n1",
  pin: null,
  owner: "n1",
  restarts: 0,
  last_exit: null,
  replica_of: null,
  waiting: [],
  ...change,
});
const failed = agent("photos", {
  phase: "failed",
  last_exit: { reason: { kind: "exited", code: 1 }, tail: [], handling: false },
});

test("removed agent is listed for a minute with its failure, unless it is back", () => {
  const event = (seq: number, payload: EventKind) => {
    const stamp = { wall: 1_000 * seq, counter: 0, node: "n1" };
    return { origin: "n1", seq, stamp, actor: null, payload };
  };
  const events = [
    event(100, { kind: "agent_removed", name: "old" }),
    event(200, {
      kind: "agent_exited",
      name: "photos",
      reason: { kind: "exited", code: 1 },
      next: "failed",
    }),
    event(201, { kind: "agent_removed", name: "photos" }),
    event(202, { kind: "agent_removed", name: "back" }),
  ];

  const removed = removedOf(events, (name) => name === "back", 210_000);

  expect(removed).toEqual([{ name: "photos", failure: "exited with code 1" }]);
});

test("replicas share one row with their count and computers", () => {
  const copies = ["n1", "n2"].map((node, i) =>
    agent(`worker.${i + 1}`, { node, replica_of: "worker" }),
  );

  expect(agentRows(copies, 10)).toMatchObject([
    { name: "worker", details: "2 of 2 running", nodes: ["n1", "n2"] },
  ]);
});

test("program shows its script, or the text that a shell runs", () => {
  const detailsOf = (...command: string[]) => {
    const runtime = { kind: "program", command } as AgentView["runtime"];
    return agentRows([agent("one", { runtime })], 1)[0]?.details;
  };

  expect(detailsOf("python3", "src/hello.py", "--fast")).toBe("hello.py");
  expect(detailsOf("sh", "-c", "date >> /tmp/diary; sleep 5")).toBe("date >> /tmp/diary; sleep 5");
});

test("failed agent shows its last exit, and comes first in a short list", () => {
  const agents = [agent("echo"), agent("counter"), failed];
  const names = (maxRows: number) => agentRows(agents, maxRows).map(({ name }) => name);

  expect(names(3)).toEqual(["counter", "echo", "photos"]);
  expect(names(2)).toEqual(["photos", "counter"]);
  expect(agentRows([failed], 1)[0]?.details).toBe("exited with code 1");
});

test("failing agents come first, and then running ones with a problem", () => {
  const problems = [
    { subject: { agent: "notes" }, severity: "warning" },
    { subject: { agent: "bot" }, severity: "notice" },
  ] as ProblemView[];
  const groups = groupsOf([agent("bot"), agent("notes"), failed]);

  expect(groups.map((group) => attentionRank(group, problems))).toEqual([2, 1, 0]);
});

test("data counts as copied only if a second computer has all of it", () => {
  const data = (...nodes: string[]) => ({ content: "", nodes, taken: 0, size: 1, pause_us: null });
  const label = (change: Partial<AgentView>) => protectionOf([agent("a", change)], []).label;

  expect(label({})).toBe("–");
  expect(label({ data: data() })).toBe("No copy");
  expect(label({ data: data("n1"), node: null })).toBe("No copy");
  expect(label({ data: data("n2") })).toBe("Copied");
  expect(label({ data: data("n2"), unprotected: [{ kind: "path", name: "/srv" }] })).toBe(
    "Partly copied",
  );
});
