// Tests a market of three real nodes through the panel. Users and agents bid in one auction of each
// kind, and all nodes end with the same ledger.

import assert from "node:assert/strict";
import { test } from "node:test";

import { eventually } from "../support/expect.mjs";
import { readCells, startFromForm } from "../support/forms.mjs";
import {
  expectAccessible,
  go,
  setUpPanel,
  THREE_ADMINS,
} from "../support/harness.mjs";
import { takeScreenshot } from "../support/review.mjs";
import { waitUntil } from "../support/seed.mjs";

const { real } = setUpPanel();

const LONG_DURATION = { "Duration (minutes)": 10 };

const sheetOf = ({ page }) => page.getByRole("main");

test("auctions of each kind leave the same ledger in all windows", async () => {
  await real(
    { ...THREE_ADMINS, expected: /status of 409/ },
    async ({ openAllWindows }) => {
      const windows = await openAllWindows();
      await startBidders(windows);
      await fundAccounts(windows);

      await runEnglishAuction(windows);
      await runDutchAuction(windows);
      await runFirstPriceAuction(windows);
      await runVickreyAuction(windows);

      await assertLedger(windows);
    },
  );
});

/** Bidders of two runtimes run. */
async function startBidders([studio, kitchen]) {
  await startFromForm(studio.page, {
    builtin: "bidder",
    name: "one",
    capabilities: "render",
  });
  await startFromForm(kitchen.page, {
    name: "two",
    capabilities: "render",
    command: "python3 agent.py --budget 200",
    example: "bidder/agent.py",
  });
}

/** Credits are issued to accounts by name. */
async function fundAccounts([studio]) {
  const { page } = studio;
  await go(page, "#/auctions?view=ledger");
  await page.getByText("No credits yet").waitFor();
  await takeScreenshot(page, "market-ledger-none");
  const accountField = page.getByLabel("Account", { exact: true });
  await accountField.fill("cellar");
  await page.getByText("Name not found, or not unique.").waitFor();
  for (const [name, credits] of [
    ["kitchen", 500],
    ["attic", 400],
    ["one", 300],
    ["two", 200],
  ]) {
    await accountField.fill(name);
    await page.getByLabel("Amount", { exact: true }).fill(String(credits));
    await page.getByRole("button", { name: "Issue", exact: true }).click();
    await page.getByText(`${credits} credits issued to ${name}`).waitFor();
  }
}

/** Highest open bid wins an English auction. */
async function runEnglishAuction(windows) {
  const [studio, kitchen, attic] = windows;
  await openAuction(windows, studio, "an hour of a GPU", "english", {
    ...{
      ...LONG_DURATION,
      "Smallest raise (credits)": 5,
      "Lowest price (credits)": 50,
    },
  });
  await takeScreenshot(kitchen.page, "market-english-new");
  await bid(kitchen, "Your bid", 50, "Bid");
  await sheetOf(attic).getByText("The person at kitchen bid 50.").waitFor();
  // A bid above the balance cannot be sent.
  await sheetOf(attic).getByLabel("Your bid").fill("401");
  await sheetOf(attic)
    .locator('[title="You have 400 credits."][aria-disabled="true"]')
    .waitFor();
  await bid(attic, "Your bid", 60, "Bid");
  await sheetOf(kitchen).getByText("The person at attic bid 60.").waitFor();
  await bid(kitchen, "Your bid", 70, "Bid");
  for (const window of windows)
    await sheetOf(window)
      .getByText(asReadIn(window, "kitchen bid 70."))
      .waitFor();
  await takeScreenshot(attic.page, "market-english");
  await takeScreenshot(studio.page, "market-english-seller");
  await closeAuction(studio);
  await assertOutcome(
    windows,
    "kitchen won with the highest bid, and pays 70 credits.",
    [["kitchen pays studio", "70"]],
  );
  await takeScreenshot(studio.page, "market-english-over");
}

/** First buyer in a Dutch auction pays the current price. */
async function runDutchAuction(windows) {
  const [, kitchen, attic] = windows;
  await openAuction(windows, kitchen, "a rack", "dutch", {
    ...{
      ...LONG_DURATION,
      "Starting price (credits)": 100,
      "Lowest price (credits)": 60,
    },
    "Price drop (credits)": 10,
    "Time between drops (s)": 1,
  });
  await takeScreenshot(attic.page, "market-dutch");
  await sheetOf(attic).getByText("lowest price reached").waitFor();
  await bid(attic, "Maximum price", 65, "Buy");
  await assertOutcome(
    windows,
    "attic was the first to accept the price, and pays 60 credits.",
    [["attic pays kitchen", "60"]],
  );
  await takeScreenshot(attic.page, "market-dutch-over");
}

/** Highest sealed bid sets the price in a first price auction. */
async function runFirstPriceAuction(windows) {
  const [studio, kitchen, attic] = windows;
  await openAuction(windows, studio, "a domain", "first_price", {
    ...LONG_DURATION,
    "Lowest price (credits)": 20,
  });
  await bid(kitchen, "Your bid", 80, "Send sealed bid");
  await waitForSealedBids(windows, "1 bid");
  await bid(attic, "Your bid", 90, "Send sealed bid");
  await waitForSealedBids(windows, "2 bids");
  await takeScreenshot(studio.page, "market-first-price-sealed");
  await closeAuction(studio);
  await assertOutcome(
    windows,
    "attic won with the highest bid, and pays 90 credits.",
    [
      ["attic pays studio", "90"],
      ["Returned to kitchen", "49"],
    ],
  );
  await takeScreenshot(studio.page, "market-first-price-over");
}

/** Highest sealed bid pays the second in a Vickrey auction. */
async function runVickreyAuction(windows) {
  const [studio, , attic] = windows;
  const lot = "a batch job";
  for (const [name, credits] of [
    ["one", 70],
    ["two", 55],
  ]) {
    const { page } = studio;
    await go(page, `#/agents/${name}`);
    await page.getByRole("button", { name: "Try it" }).click();
    await page.getByLabel("lot", { exact: true }).fill(lot);
    await page.getByLabel("credits", { exact: true }).fill(String(credits));
    await page.getByRole("button", { name: "Send" }).click();
    await page.getByText(/^value answered by \w+ in/).waitFor();
  }
  const options = { ...LONG_DURATION, "Lowest price (credits)": 20 };
  await openAuction(
    windows,
    studio,
    lot,
    "vickrey",
    options,
    async (dialog) => {
      await dialog.getByLabel("Only agents that offer").fill("render");
      await dialog.getByLabel("Invite these agents to bid").check();
      await takeScreenshot(studio.page, "market-create");
    },
  );
  await waitForSealedBids(windows, "2 bids");
  await takeScreenshot(attic.page, "market-vickrey-sealed");
  await closeAuction(studio);
  await assertOutcome(
    windows,
    "one won with the highest bid, and pays the second-highest bid: 55 credits.",
    [
      ["one pays studio", "55"],
      ["Returned to one", "15"],
      ["Returned to two", "20"],
    ],
  );
  await takeScreenshot(attic.page, "market-vickrey-over");
  await expectAccessible(attic.page);
}

/** All windows show the same correct ledger. */
async function assertLedger(windows) {
  const expectedBalances = {
    studio: "215 0",
    kitchen: "490 0",
    attic: "250 0",
    one: "245 0",
    two: "200 0",
  };
  for (const { page, name } of windows) {
    await go(page, "#/auctions?view=ledger");
    const accounts = page.getByRole("grid", { name: "Accounts" });
    // The accounts are polled, and may be older than the outcome of the last auction.
    await eventually(async () => {
      const rows = await readCells(accounts);
      assert.deepEqual(
        Object.fromEntries(
          rows.map(([account, balance, held]) => [
            account === `you (${name})` ? name : account,
            `${balance} ${held}`,
          ]),
        ),
        expectedBalances,
      );
    });
  }
  const [{ page }] = windows;
  await takeScreenshot(page, "market-ledger");
  await page.getByRole("row", { name: /^kitchen/ }).click();
  const statement = page.getByRole("table", { name: "Statement" });
  await waitUntil(
    "statement explains the balance",
    async () => (await readCells(statement)).at(0)?.at(-1) === "490",
  );
  await takeScreenshot(page, "market-statement");
  await expectAccessible(page);
}

/** Opens an auction in one window, and selects it in all windows. */
async function openAuction(
  windows,
  { page },
  lot,
  kind,
  options,
  fillMore = () => {},
) {
  await go(page, "#/auctions?view=ledger");
  await page.getByRole("button", { name: "Start an auction" }).click();
  const dialog = page.getByRole("dialog", { name: "Start an auction" });
  await dialog.getByLabel("What do you sell?").fill(lot);
  await dialog.getByLabel("Kind").selectOption(kind);
  await dialog.getByText("More options").click();
  for (const [label, value] of Object.entries(options))
    await dialog.getByLabel(label, { exact: true }).fill(String(value));
  await fillMore(dialog);
  await dialog.getByRole("button", { name: "Start auction" }).click();
  await dialog.waitFor({ state: "detached" });
  for (const window of windows) {
    await go(window.page, "#/auctions");
    await window.page.getByRole("button", { name: lot }).click();
    await sheetOf(window).getByRole("heading", { name: lot }).waitFor();
  }
}

/** Bids in one window, with the labels of the auction's kind. */
async function bid(window, label, amount, button) {
  const sheet = sheetOf(window);
  await sheet.getByLabel(label).fill(String(amount));
  await sheet.getByRole("button", { name: button, exact: true }).click();
}

/** Closes the auction that is selected in the seller's window. */
async function closeAuction({ page }) {
  await page.getByRole("button", { name: "Close now…" }).click();
  await page.getByRole("button", { name: "Close auction" }).click();
}

/** Waits until all windows show the outcome, and compares the payments. The sale comes first. */
async function assertOutcome(windows, outcome, flows) {
  for (const window of windows) {
    const sheet = sheetOf(window);
    await sheet.getByText(asReadIn(window, outcome), { exact: true }).waitFor();
    const table = sheet.getByRole("table", { name: "Payments" });
    await eventually(async () => {
      const [payment, ...refunds] = await readCells(table);
      assert.deepEqual(
        [payment, ...sortRefunds(refunds)],
        flows.map(([text, amount]) => [asReadIn(window, text), amount]),
        window.name,
      );
    });
  }
}

/** Replaces the computers in a sentence with their people, as one window calls them. */
function asReadIn({ name }, sentence) {
  const conjugated = sentence.startsWith(name)
    ? sentence.replace("pays", "pay").replace("was", "were")
    : sentence;
  return conjugated
    .replaceAll(/studio|kitchen|attic/g, (computer) =>
      computer === name ? "you" : `the person at ${computer}`,
    )
    .replace(/^you/, "You")
    .replace(/^the/, "The");
}

/** Sorts refunds, whose order is unspecified. */
const sortRefunds = (flows) => flows.toSorted(([a], [b]) => a.localeCompare(b));

/** Waits until all windows show this number of unrevealed bids. */
async function waitForSealedBids(windows, bids) {
  for (const window of windows)
    await sheetOf(window).getByText(`${bids}, 0 revealed.`).waitFor();
}
