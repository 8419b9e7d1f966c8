import { expect, test } from "vitest";

import type { AgentView } from "$lib/ipc/bindings";

import { branchesOf } from "./tree";

test("tree has groups in start order, and then agents that depend on others", () => {
  const agent = (id: string, overrides: Partial<AgentView> = {}) =>
    ({ id, replica_of: null, ...overrides }) as AgentView;
  const inGroup = (order: number) => ({
    group: { name: "shop", strategy: "one_for_all" as const, order },
  });
  const agents = [
    agent("alone"),
    agent("db"),
    agent("report", { depends_on: ["db"] }),
    agent("web", inGroup(2)),
    agent("cache", inGroup(1)),
  ];
  const branches = branchesOf(agents).map(({ group, strategy, agents }) => [
    group,
    strategy,
    agents.map(({ id }) => id).join(" "),
  ]);
  expect(branches).toEqual([
    ["shop", "one_for_all", "cache web"],
    [null, "one_for_one", "db report"],
  ]);
});
