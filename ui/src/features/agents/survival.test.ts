import { expect, test } from "vitest";

import type { AgentView, NodeView } from "$lib/ipc/bindings";

import { remedyOf } from "./survival";

const agent: Pick<AgentView, "node" | "owner" | "runtime"> = {
  node: "studio",
  owner: "studio",
  runtime: { kind: "program", command: ["serve"], env: {}, files: [], stdio: "log" },
};
const node = (id: string, change: Partial<NodeView> = {}) =>
  ({ id, state: "alive", programs: "cluster", ...change }) as NodeView;
const restrictedNode = node("laptop", { programs: "own" });
const scheduling = { cordoned: true, leaving: false, drain: null };

test("remedy is the one action that makes another computer eligible", () => {
  const remedy = (nodes: NodeView[], excluded = ["one reason"], strategy?: "pinned") =>
    remedyOf(agent, strategy, [{ node: "laptop", excluded }], [node("studio"), ...nodes]);

  expect(remedy([])).toEqual({ kind: "connect" });
  expect(remedy([node("laptop", { state: "down" })])).toEqual({ kind: "connect" });
  expect(remedy([restrictedNode])).toEqual({ kind: "allow", node: restrictedNode });
  expect(remedy([restrictedNode], ["one reason", "another"])).toBeUndefined();
  expect(remedy([restrictedNode], ["one reason"], "pinned")).toEqual({ kind: "edit" });
  expect(remedy([], [], "pinned")).toBeUndefined();
  expect(remedy([node("laptop", { scheduling })])?.kind).toBe("uncordon");
});
