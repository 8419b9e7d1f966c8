// Tests the outcomes and costs of auctions on recorded nodes.

import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

test("cancellation names every bidder whose deposit goes back", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const { auction } = node
      .replyTo("auction.list")
      .find(({ kind }) => kind === "first_price");
    const { rows } = node.replyTo("auction.get", { auction }).bidding;
    rows.push({
      ...rows[0],
      position: rows[0].position + 1,
      bidder: "agent/planner-3",
    });
    await go(`#/auctions/${auction}`);
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page
      .getByText(
        "The deposits go back to the person at brisk-heron and planner-3.",
      )
      .waitFor();
  });
});

test("outcome lists the price and forfeited deposits", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const { auction } = node
      .replyTo("auction.list")
      .find(({ phase }) => phase === "sold");
    const { outcome } = node.replyTo("auction.get", { auction });
    outcome.payments.push({
      from: "agent/planner-3",
      to: "fees",
      amount: 9,
      reason: "forfeit",
    });
    await go(`#/auctions/${auction}`);
    await page
      .getByText("won with the highest bid, and pays 90 credits.")
      .waitFor();
    await rowOf(page, "planner-3 loses the deposit")
      .getByText("9", { exact: true })
      .waitFor();
  });
});

test("budget that runs out is marked, and costs name their purpose", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const account = `owner/${nodeId(0)}`;
    const cost = { account, purpose: { kind: "task" }, paid: 120, received: 0 };
    node.stub("ledger.costs", [cost]);
    const ownRow = rowOf(page, "amber-otter");
    await go("#/auctions?view=ledger");
    await ownRow.getByText("8 h", { exact: true }).waitFor();

    await go("#/auctions?view=costs");
    await ownRow.filter({ hasText: "Tasks" }).getByText("120").waitFor();
  });
});
