// Tests bids, cancellations, transfers and reservations on two real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { setUpPanel } from "../support/harness.mjs";
import {
  commitBid,
  issueCredits,
  openAuction,
  startAgents,
} from "../support/seed.mjs";

const { real } = setUpPanel();

const WITH_CREDITS = {
  nodes: 2,
  async seed(node, other) {
    await startAgents(node, ["planner-3"], node.id);
    await issueCredits(node, other);
  },
};

const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

test("bid below the minimum is not sent, and a higher bid leads", async () => {
  await real(WITH_CREDITS, async ({ page, node, other, go }) => {
    const auction = await openAuction(other, "english", "an hour of a GPU");
    await node.call("auction.bid", { auction, amount: 85, agent: "planner-3" });
    const bids = [];
    page.on("request", (request) => {
      if (request.url().endsWith("/auction.bid")) bids.push(request);
    });
    await go("#/auctions");
    await page.getByRole("button", { name: "an hour of a GPU" }).click();
    const sheet = page.getByRole("main");
    await sheet.getByText("planner-3 bid 85.").waitFor();
    await sheet.getByLabel("Your bid").fill("89");
    const button = sheet.getByRole("button", { name: "Bid", exact: true });
    await expect(button).toHaveAttribute("title", "Minimum bid: 90 credits.");
    await button.click({ force: true });
    assert.deepEqual(bids, []);

    await sheet.getByLabel("Your bid").fill("95");
    await button.click();
    await page.getByText("Your bid leads").waitFor();
    await sheet.getByText("You bid 95.").waitFor();

    // An agent of this computer bids with its own credits.
    await sheet.getByLabel("Bid as").selectOption("planner-3");
    await sheet.getByText("planner-3 has 500 credits.").waitFor();
    await sheet.getByLabel("Your bid").fill("100");
    await button.click();
    await sheet.getByText("planner-3 bid 100.").waitFor();
  });
});

test("lot of a Dutch auction is bought at the current price", async () => {
  await real(WITH_CREDITS, async ({ page, other, go }) => {
    await go(`#/auctions/${await openAuction(other, "dutch", "a rack")}`);
    const sheet = page.getByRole("main");
    await sheet.getByText("falls by 5 in").waitFor();
    await sheet.getByLabel("Maximum price").fill("110");
    await sheet.getByRole("button", { name: "Buy", exact: true }).click();

    await page.getByText("You won for 100 credits").waitFor();
    await sheet
      .getByText("You were the first to accept the price, and pay 100 credits.")
      .waitFor();
  });
});

test("sealed bid is sent as a commitment", async () => {
  await real(WITH_CREDITS, async ({ page, node, other, go }) => {
    const { balance } = await node.call("ledger.statement", {
      account: `owner/${node.id}`,
    });
    await go(
      `#/auctions/${await openAuction(other, "first_price", "a domain")}`,
    );
    const sheet = page.getByRole("main");
    await sheet.getByLabel("Your bid").fill("314");
    const commits = [];
    page.on("request", (request) => {
      if (request.url().endsWith("/auction.commit"))
        commits.push(request.postDataJSON());
    });
    await sheet.getByRole("button", { name: "Send sealed bid" }).click();

    // The deposit is a tenth of the balance, so that it does not disclose the bid.
    const deposit = Math.ceil(balance / 10);
    await page
      .getByText(
        `Sealed bid sent. ${deposit} credits held until it is revealed`,
      )
      .waitFor();
    await sheet.getByText("1 bid, 0 revealed.").waitFor();
    assert.equal(commits.length, 1);
    const [{ commitment, opening }] = commits;
    assert.match(commitment, /^[0-9a-f]{64}$/);
    assert.equal(opening.amount, 314);
    assert.match(opening.nonce, /^[0-9a-f]{64}$/);
  });
});

test("seller cancels an auction after a confirmation", async () => {
  await real(WITH_CREDITS, async ({ page, node, other, go }) => {
    const auction = await openAuction(node, "first_price", "a desk");
    await commitBid(other, auction);
    await go(`#/auctions/${auction}`);
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page
      .getByText("The deposits go back to the person at brisk-heron.")
      .waitFor();
    await page.getByRole("dialog").getByText("On the command line").click();
    await page
      .getByText(`covey auction cancel ${auction}`, { exact: true })
      .waitFor();
    await page.getByRole("button", { name: "Cancel auction" }).click();

    await page.getByText("Auction cancelled").waitFor();
    assert.equal(
      (await node.call("auction.get", { auction })).phase,
      "cancelled",
    );
  });
});

test("statement explains a balance line by line", async () => {
  await real(
    { ...WITH_CREDITS, expected: /status of 4/ },
    async ({ page, node, other, go }) => {
      const account = "agent/planner-3";
      const auction = await openAuction(other, "english", "a lamp");
      await node.call("auction.bid", {
        auction,
        amount: 45,
        agent: "planner-3",
      });
      const readBalance = async () =>
        (await node.call("ledger.statement", { account })).balance;
      const initialBalance = await readBalance();
      await go("#/auctions?view=ledger");
      await page.getByLabel("Account", { exact: true }).fill(account);
      const amount = page.getByLabel("Amount", { exact: true });
      await amount.fill("5000");
      await page.getByRole("button", { name: "Transfer" }).click();
      await page.getByText(/5000 are needed/).waitFor();
      await expect(amount, "the field keeps the rejected amount").toHaveValue(
        "5000",
      );
      await amount.fill("40");
      await page.getByRole("button", { name: "Transfer" }).click();
      await page.getByText("40 credits transferred").waitFor();

      await page.getByRole("row", { name: /^planner-3/ }).click();
      const sheet = page.getByRole("complementary");
      await sheet
        .locator(".balance")
        .getByText(String(initialBalance + 40), { exact: true })
        .waitFor();
      await rowOf(sheet, "Transferred").getByText("+40").waitFor();
      await rowOf(sheet, "Held for a lamp").getByText("-45").waitFor();
      assert.equal(await readBalance(), initialBalance + 40);
    },
  );
});

test("form of an auction requires the options of its kind", async () => {
  await real(WITH_CREDITS, async ({ page, node, go }) => {
    await go("#/auctions?view=ledger");
    await page.getByRole("button", { name: "Start an auction" }).click();
    const dialog = page.getByRole("dialog", { name: "Start an auction" });
    await dialog.getByLabel("What do you sell?").fill("a chair");
    await dialog.getByLabel("Kind").selectOption("dutch");
    const startButton = dialog.getByRole("button", { name: "Start auction" });
    await expect(startButton).toHaveAttribute(
      "title",
      "Fill in the required fields.",
    );
    await dialog.getByLabel("Starting price (credits)").fill("80");
    await dialog.getByLabel("Price drop (credits)").fill("4");
    await dialog.getByLabel("Duration (minutes)").fill("10");
    await startButton.click();

    const sheet = page.getByRole("main");
    await sheet.getByText("From 80 to").waitFor();
    const auction = Number(page.url().split("/").at(-1));
    const { bidding } = await node.call("auction.get", { auction });
    assert.equal(bidding.step, 4);
  });
});

test("allowance is changed, and a later evening is reserved", async () => {
  await real(WITH_CREDITS, async ({ page, node, go }) => {
    await go("#/auctions?view=ledger");
    await page.getByRole("button", { name: "Allowances" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Credits").fill("40");
    await dialog.getByRole("button", { name: "Set allowance" }).click();
    await rowOf(dialog, node.name).getByText("40 every 7 d").waitFor();
    await page.keyboard.press("Escape");

    await go("#/auctions?do=reserve");
    const day = new Date(Date.now() + 3 * 86_400_000)
      .toISOString()
      .slice(0, 10);
    await dialog.getByLabel("Start", { exact: true }).fill(`${day}T18:00`);
    await dialog.getByRole("button", { name: "Reserve" }).click();

    await page.getByText(/is yours\s+from .* 18:00 to 21:00/).waitFor();
  });
});
