// What a person does in the market: bid by each way, open an auction, give credits.

import assert from "node:assert/strict";
import { test } from "node:test";

import { panel } from "./support/harness.mjs";

const at = panel();

const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

test("bid that is too low is refused in words, and a higher one leads", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/auctions");
    await page.getByRole("button", { name: "an hour of a GPU" }).click();
    const sheet = page.getByRole("complementary");
    await sheet.getByText("planner-3 bid 85.").waitFor();
    await sheet.getByLabel("Your bid").fill("89");
    const button = sheet.getByRole("button", { name: "Bid", exact: true });
    assert.equal(
      await button.getAttribute("title"),
      "Minimum bid: 90 credits.",
    );
    await button.click({ force: true });
    assert.ok(!world.market.sent.some((text) => text.includes("auction.bid")));

    await sheet.getByLabel("Your bid").fill("95");
    await button.click();
    await page.getByText("Your bid leads").waitFor();
    await sheet.getByText(`${world.self.name} bid 95.`).waitFor();
  });
});

test("agent of this computer bids with its own credits", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/auctions/1");
    const sheet = page.getByRole("complementary");
    await sheet.getByLabel("Bid as").selectOption("planner-3");
    await sheet.getByText("planner-3 has 500 credits.").waitFor();
    await sheet.getByLabel("Your bid").fill("99");
    await sheet.getByRole("button", { name: "Bid", exact: true }).click();
    await sheet.getByText("planner-3 bid 99.").waitFor();
  });
});

test("lot of a falling price is taken at the price of the moment", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/auctions/2");
    const sheet = page.getByRole("complementary");
    await sheet.getByText("falls by 5 in").waitFor();
    await sheet.getByLabel("Maximum price").fill("110");
    await sheet.getByRole("button", { name: "Buy", exact: true }).click();

    await page.getByText("You won for 100 credits").waitFor();
    await sheet.getByText("won with a bid of 100 and pays 100 to").waitFor();
  });
});

test("sealed bid is sent as a commitment with its opening", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const { market } = world;
    market.auctions[2].seller = market.other;
    market.post("issue", market.me, 1_000_000, "issued");
    await go("#/auctions/3");
    const sheet = page.getByRole("complementary");
    await sheet.getByText("2 bids, 0 revealed.").waitFor();
    await sheet.getByLabel("Your bid").fill("314159");
    await sheet.getByRole("button", { name: "Send sealed bid" }).click();

    await page.getByText("10 credits held until it is revealed").waitFor();
    await sheet.getByText("3 bids, 0 revealed.").waitFor();
    const sent = market.sent.filter((text) => text.includes("auction.commit"));
    assert.equal(sent.length, 1);
    assert.match(sent[0], /"commitment":"[0-9a-f]{64}"/);
    assert.match(sent[0], /"opening":\{"amount":314159,"nonce":"[0-9a-f]{64}"/);
  });
});

test("outcome is worked out in numbers", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/auctions/4");
    await page.getByText("won with a bid of 90 and pays 60 to").waitFor();
    await rowOf(page, "Forfeited deposit").getByText("Fees").waitFor();
  });
});

test("auction is opened with what its kind asks for", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.market.postings = [];
    await go("#/auctions");
    await page.getByRole("button", { name: "Start an auction" }).click();
    const dialog = page.getByRole("dialog", { name: "Start an auction" });
    const poor = "No one else has credits to bid with.";
    await dialog.getByText(poor).waitFor();
    await dialog.getByLabel("Lot", { exact: true }).fill("a vase");
    await dialog.getByLabel("Type").selectOption("dutch");
    const open = dialog.getByRole("button", { name: "Start auction" });
    assert.equal(
      await open.getAttribute("title"),
      "Fill in the required fields.",
    );
    await dialog.getByLabel("Start (credits)").fill("80");
    await dialog.getByLabel("Step (credits)").fill("4");
    await open.click();

    await page.getByText("Auction 5 started").waitFor();
    const sheet = page.getByRole("complementary");
    await sheet.getByText("From 80 to").waitFor();
    await sheet.getByText(poor).waitFor();
    assert.equal(world.market.auctions[4].bidding.step, 4);
  });
});

test("seller closes and cancels after one more click", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/auctions/3");
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page
      .getByText("The deposits of brisk-heron and planner-3 go back.")
      .waitFor();
    await page.getByText("covey auction cancel 3", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Cancel auction 3" }).click();

    await page.getByText("Auction 3 cancelled").waitFor();
    assert.equal(world.market.auctions[2].phase, "cancelled");
  });
});

test("balance explains itself line by line", async () => {
  await at("three", { expected: /409/ }, async ({ page, world, go }) => {
    await go("#/auctions?view=ledger");
    await page.getByLabel("Account", { exact: true }).fill("agent/planner-3");
    const amount = page.getByLabel("Amount", { exact: true });
    await amount.fill("5000");
    await page.getByRole("button", { name: "Transfer" }).click();
    await page.getByText(/5000 are needed/).waitFor();
    assert.equal(await amount.inputValue(), "5000", "a refusal keeps it");
    await amount.fill("40");
    await page.getByRole("button", { name: "Transfer" }).click();
    await page.getByText("40 credits transferred").waitFor();

    await page.getByRole("row", { name: /^planner-3/ }).click();
    const sheet = page.getByRole("complementary");
    await sheet.getByText("of which 0 brought forward").waitFor();
    await rowOf(sheet, "Transferred").getByText("+40").waitFor();
    await rowOf(sheet, "Held, auction 1").getByText("-85").waitFor();
    assert.equal(world.market.statement("agent/planner-3").balance, 455);
  });
});

test("budget that runs out is marked, and costs name what was paid for", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const own = page.getByRole("row").filter({ hasText: world.self.name });
    await go("#/auctions?view=ledger");
    await own.getByText("7 h", { exact: true }).waitFor();

    await go("#/auctions?view=costs");
    await own.filter({ hasText: "Tasks" }).getByText("120").waitFor();
  });
});
