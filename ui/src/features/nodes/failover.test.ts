import { expect, test } from "vitest";

import { groupByTarget } from "./failover";

test("agents are grouped by failover target, those without a target first", () => {
  const groups = groupByTarget([
    { agent: "a", to: "n1", waiting: [] },
    { agent: "b", to: "n2", waiting: [] },
    { agent: "c", to: "n2", waiting: [] },
    { agent: "d", to: null, waiting: ["no eligible node"] },
  ]);

  expect(groups.map(({ to, agents }) => [to, agents])).toEqual([
    [null, ["d"]],
    ["n2", ["b", "c"]],
    ["n1", ["a"]],
  ]);
  expect(groups[0]?.why).toBe("no eligible node");
});
