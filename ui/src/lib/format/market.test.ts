import { expect, test } from "vitest";

import { findAccount, creditsOf, msUntilEmpty } from "./market";

const nodes = [
  { id: "00a1", name: "studio" },
  { id: "00a2", name: "attic" },
  { id: "00a3", name: "attic" },
];
const agents = [{ id: "planner" }, { id: "studio/desk" }];

test("account is found by node name, agent name or id", () => {
  expect(findAccount("studio", nodes, agents)).toBe("owner/00a1");
  expect(findAccount("planner", nodes, agents)).toBe("agent/planner");
  expect(findAccount("agent/studio/desk", nodes, agents)).toBe("agent/studio/desk");
});

test("unknown or ambiguous name finds no account", () => {
  expect(findAccount("cellar", nodes, agents)).toBeNull();
  expect(findAccount("attic", nodes, agents)).toBeNull();
  expect(findAccount("studio", nodes, [{ id: "studio" }])).toBeNull();
});

test("held credits count towards a bid", () => {
  const account = (account: string, balance: number, held = 0) => ({
    ...{ account, balance, held, node: null },
  });
  const accounts = [account("issue", -9), account("owner/00a1", 9), account("agent/planner", 0)];

  expect(creditsOf("owner/00a1", [account("owner/00a1", 2, 5)])).toBe(7);
  expect(creditsOf("owner/00a9", accounts)).toBe(0);
});

test("time until an account is empty counts task costs and ignores transfers", () => {
  const cost = (kind: "task" | "transfer", paid: number, received = 0) => ({
    ...{ account: "owner/00a1", purpose: { kind }, paid, received },
  });
  const payer = { account: "owner/00a1", balance: 60 };

  expect(msUntilEmpty(payer, [cost("task", 30, 10), cost("transfer", 500)], 1_000)).toBe(3_000);
  expect(msUntilEmpty(payer, [cost("task", 5, 5)], 1_000)).toBeNull();
});
