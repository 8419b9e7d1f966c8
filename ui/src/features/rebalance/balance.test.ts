import { expect, test } from "vitest";

import { agentCountChanges } from "./balance";

const nodes = [
  { id: "a", agents: 9 },
  { id: "b", agents: 2 },
  { id: "c", agents: 4 },
];

test("nodes that lose agents come before nodes that gain agents", () => {
  const moves = [
    { from: "a", to: "b" },
    { from: "a", to: "b" },
    { from: "a", to: "c" },
  ];

  expect(agentCountChanges(nodes, moves)).toEqual([
    { node: "a", before: 9, after: 6 },
    { node: "c", before: 4, after: 5 },
    { node: "b", before: 2, after: 4 },
  ]);
});

test("node that gains as many agents as it loses is omitted", () => {
  const moves = [
    { from: "a", to: "c" },
    { from: "c", to: "b" },
  ];

  expect(agentCountChanges(nodes, moves).map(({ node }) => node)).toEqual(["a", "b"]);
});
