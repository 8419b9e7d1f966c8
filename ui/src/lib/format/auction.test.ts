import { expect, test } from "vitest";

import type { AuctionView } from "$lib/ipc/bindings";

import { describePayment, explainAuction, workOutPrice } from "./auction";

/** Returns a Vickrey auction with a reserve of 20, which `ada` won with a bid of 70. */
function sold(price: number, ...losers: [number, string][]): AuctionView {
  const rows = losers.map(([amount, state]) => ({ bidder: "agent/ben", amount, state }));
  const outcome = { sale: { winner: "agent/ada", bid: 70, price } };
  return {
    kind: "vickrey",
    outcome,
    bidding: { kind: "sealed", reserve: 20, rows },
  } as AuctionView;
}

test("second price is explained by the bid or the reserve that set it", () => {
  expect(explainAuction(sold(55, [55, "outbid"]), String)).toBe(
    "ada won with the highest bid, and pays the second-highest bid: 55 credits.",
  );
  expect(explainAuction(sold(20, [5, "below_reserve"]), String)).toBe(
    "ada won with the highest bid, and pays the lowest price: 20 credits.",
  );
  expect(explainAuction(sold(70, [70, "outbid"]), String)).toContain("the earliest");
});

test("price is worked out from the bids", () => {
  expect(workOutPrice(sold(55, [55, "outbid"]), String)).toEqual([
    ["Highest bid, by ada", "70"],
    ["Next bid, by ben", "55"],
    ["Lowest price", "20"],
    ["Price", "55"],
  ]);
});

test("refund names its account once", () => {
  const refund = { from: "agent/ada", to: "agent/ada", amount: 5, reason: "refund" } as const;

  expect(describePayment(refund, String)).toBe("Returned to ada");
});

test("verb fits the person who pays", () => {
  const payment = { from: "owner/a", to: "owner/b", amount: 5, reason: "payment" } as const;
  const readAt = (own: string) => (node: string) => (node === own ? "you" : "Ann");

  expect(describePayment(payment, readAt("a"))).toBe("You pay Ann");
  expect(describePayment(payment, readAt("b"))).toBe("Ann pays you");
});
