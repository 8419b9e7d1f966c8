import { expect, test } from "vitest";

import { accountNamed, anyCanBid, creditsOf, lastsMs } from "./market";

const nodes = [
  { id: "00a1", name: "studio" },
  { id: "00a2", name: "attic" },
  { id: "00a3", name: "attic" },
];
const agents = [{ id: "planner" }, { id: "studio/desk" }];

test("account is found by node name, agent name or id", () => {
  expect(accountNamed("studio", nodes, agents)).toBe("owner/00a1");
  expect(accountNamed("planner", nodes, agents)).toBe("agent/planner");
  expect(accountNamed("agent/studio/desk", nodes, agents)).toBe("agent/studio/desk");
});

test("unknown or ambiguous name finds no account", () => {
  expect(accountNamed("cellar", nodes, agents)).toBeNull();
  expect(accountNamed("attic", nodes, agents)).toBeNull();
  expect(accountNamed("studio", nodes, [{ id: "studio" }])).toBeNull();
});

test("seller is warned if no other account has credits, and a bidder sees its own", () => {
  const account = (account: string, balance: number, held = 0) => ({
    ...{ account, balance, held, node: null },
  });
  const poor = [account("issue", -9), account("owner/00a1", 9), account("agent/planner", 0)];

  expect(anyCanBid("owner/00a1", poor)).toBe(false);
  expect(anyCanBid("owner/00a2", poor)).toBe(true);
  expect(anyCanBid("owner/00a1", [...poor, account("agent/scout", 0, 5)])).toBe(true);
  expect(creditsOf("owner/00a1", [account("owner/00a1", 2, 5)])).toBe(7);
  expect(creditsOf("owner/00a9", poor)).toBe(0);
});

test("account lasts by what tasks cost it, and not by a single payment", () => {
  const cost = (kind: "task" | "transfer", paid: number, received = 0) => ({
    ...{ account: "owner/00a1", purpose: { kind }, paid, received },
  });
  const rich = { account: "owner/00a1", balance: 60 };

  expect(lastsMs(rich, [cost("task", 30, 10), cost("transfer", 500)], 1_000)).toBe(3_000);
  expect(lastsMs(rich, [cost("task", 5, 5)], 1_000)).toBeNull();
});
