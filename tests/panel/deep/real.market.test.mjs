// Tests a market of three real nodes through the panel. Users and agents bid in one auction of each
// kind, and all nodes end with the same ledger.

import assert from "node:assert/strict";

import { go, findSeriousFaults } from "../support/harness.mjs";
import {
  readCells,
  TIMEOUT_MS,
  startAgents,
  setUpStory,
} from "../support/three.mjs";
import { until } from "../support/webdriver.mjs";

const { three, step, takeScreenshot } = setUpStory("market");
const LONG_DURATION = { "Duration (minutes)": 10 };

const sheetOf = ({ page }) => page.getByRole("main");

/** Opens an auction in one window, and selects it in all windows. */
async function openAuction({ page }, lot, kind, options, fillMore = () => {}) {
  await go(page, "#/auctions");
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
  for (const window of three.windows) {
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
async function assertOutcome(outcome, flows) {
  for (const window of three.windows) {
    const sheet = sheetOf(window);
    await sheet.getByText(outcome, { exact: true }).waitFor();
    const table = sheet.getByRole("table", { name: "Payments" });
    const [payment, ...refunds] = await readCells(table);
    assert.deepEqual([payment, ...sortRefunds(refunds)], flows, window.name);
  }
}

/** Sorts refunds, whose order is unspecified. */
const sortRefunds = (flows) => flows.toSorted(([a], [b]) => a.localeCompare(b));

/** Waits until all windows show this number of unrevealed bids. */
async function waitForSealedBids(bids) {
  for (const window of three.windows)
    await sheetOf(window).getByText(`${bids}, 0 revealed.`).waitFor();
}

step("bidders of two runtimes run", async ([studio, kitchen]) => {
  await startAgents(studio.page, {
    ...{ template: "Bidder", name: "one", capabilities: "render" },
  });
  await startAgents(kitchen.page, {
    ...{ template: "Program", name: "two", capabilities: "render" },
    ...{ command: "python3 agent.py --budget 200" },
    ...{ example: "bidder/agent.py" },
  });
});

step("credits are issued to accounts by name", async ([studio]) => {
  const { page } = studio;
  await go(page, "#/auctions?view=ledger");
  await page.getByText("No credits yet").waitFor();
  await takeScreenshot(page, "ledger-none");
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
});

step("highest open bid wins an English auction", async (windows) => {
  const [studio, kitchen, attic] = windows;
  await openAuction(studio, "an hour of a GPU", "english", {
    ...{
      ...LONG_DURATION,
      "Smallest raise (credits)": 5,
      "Lowest price (credits)": 50,
    },
  });
  await takeScreenshot(kitchen.page, "english-new");
  await bid(kitchen, "Your bid", 50, "Bid");
  await sheetOf(attic).getByText("kitchen bid 50.").waitFor();
  // A bid above the balance cannot be sent.
  await sheetOf(attic).getByLabel("Your bid").fill("401");
  await sheetOf(attic)
    .locator('[title="You have 400 credits."][aria-disabled="true"]')
    .waitFor();
  await bid(attic, "Your bid", 60, "Bid");
  await sheetOf(kitchen).getByText("attic bid 60.").waitFor();
  await bid(kitchen, "Your bid", 70, "Bid");
  for (const window of windows)
    await sheetOf(window).getByText("kitchen bid 70.").waitFor();
  await takeScreenshot(attic.page, "english");
  await takeScreenshot(studio.page, "english-seller");
  await closeAuction(studio);
  await assertOutcome(
    "kitchen won with the highest bid, and pays 70 credits.",
    [["kitchen pays studio", "70"]],
  );
  await takeScreenshot(studio.page, "english-over");
});

step(
  "first buyer in a Dutch auction pays the current price",
  async ([, kitchen, attic]) => {
    await openAuction(kitchen, "a rack", "dutch", {
      ...{
        ...LONG_DURATION,
        "Starting price (credits)": 100,
        "Lowest price (credits)": 60,
      },
      ...{ "Price drop (credits)": 10, "Time between drops (s)": 1 },
    });
    await takeScreenshot(attic.page, "dutch");
    await sheetOf(attic).getByText("lowest price reached").waitFor();
    await bid(attic, "Maximum price", 65, "Buy");
    await assertOutcome(
      "attic was the first to accept the price, and pays 60 credits.",
      [["attic pays kitchen", "60"]],
    );
    await takeScreenshot(attic.page, "dutch-over");
  },
);

step(
  "highest sealed bid sets the price in a first price auction",
  async (windows) => {
    const [studio, kitchen, attic] = windows;
    await openAuction(studio, "a domain", "first_price", {
      ...{ ...LONG_DURATION, "Lowest price (credits)": 20 },
    });
    await bid(kitchen, "Your bid", 80, "Send sealed bid");
    await waitForSealedBids("1 bid");
    await bid(attic, "Your bid", 90, "Send sealed bid");
    await waitForSealedBids("2 bids");
    await takeScreenshot(studio.page, "first-price-sealed");
    await closeAuction(studio);
    await assertOutcome(
      "attic won with the highest bid, and pays 90 credits.",
      [
        ["attic pays studio", "90"],
        ["Returned to kitchen", "49"],
      ],
    );
    await takeScreenshot(studio.page, "first-price-over");
  },
);

step(
  "highest sealed bid pays the second in a Vickrey auction",
  async (windows) => {
    const [studio, , attic] = windows;
    const lot = "a batch job";
    for (const [name, credits] of [
      ["one", 70],
      ["two", 55],
    ]) {
      const { page } = studio;
      await go(page, `#/agents/${name}`);
      await page.getByRole("button", { name: "Try it" }).click();
      await page.getByLabel("Method").fill("value");
      await page
        .getByLabel("Parameters (JSON)")
        .fill(JSON.stringify({ lot, credits }));
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText(/^value answered by \w+ in/).waitFor();
    }
    const options = { ...LONG_DURATION, "Lowest price (credits)": 20 };
    await openAuction(studio, lot, "vickrey", options, async (dialog) => {
      await dialog.getByLabel("Only agents that offer").fill("render");
      await dialog.getByLabel("Invite these agents to bid").check();
      await takeScreenshot(studio.page, "create");
    });
    await waitForSealedBids("2 bids");
    await takeScreenshot(attic.page, "vickrey-sealed");
    await closeAuction(studio);
    await assertOutcome(
      "one won with the highest bid, and pays the second-highest bid: 55 credits.",
      [
        ["one pays studio", "55"],
        ["Returned to one", "15"],
        ["Returned to two", "20"],
      ],
    );
    await takeScreenshot(attic.page, "vickrey-over");
    assert.deepEqual(await findSeriousFaults(attic.page), []);
  },
);

step("all windows show the same correct ledger", async (windows) => {
  const expectedBalances = {
    ...{ studio: "215 0", kitchen: "490 0", attic: "250 0" },
    ...{ one: "245 0", two: "200 0" },
  };
  for (const { page, name } of windows) {
    await go(page, "#/auctions?view=ledger");
    const accounts = page.getByRole("grid", { name: "Accounts" });
    // The accounts are polled, and may be older than the outcome of the last auction.
    const showsBalances = async () => {
      const rows = await readCells(accounts);
      assert.deepEqual(
        Object.fromEntries(
          rows.map(([account, balance, held]) => [
            account,
            `${balance} ${held}`,
          ]),
        ),
        expectedBalances,
      );
      return true;
    };
    await until(`${name} shows the balances`, showsBalances, TIMEOUT_MS);
  }
  const [{ page }] = windows;
  await takeScreenshot(page, "ledger");
  await page.getByRole("row", { name: /^kitchen/ }).click();
  const statement = page.getByRole("table", { name: "Statement" });
  await until(
    "statement explains the balance",
    async () => (await readCells(statement)).at(0)?.at(-1) === "490",
    TIMEOUT_MS,
  );
  await takeScreenshot(page, "statement");
  assert.deepEqual(await findSeriousFaults(page), []);
  // One bid exceeded the balance of its bidder, and was rejected.
  three.assertNoFaults(/status of 409/);
});

step("newcomer sells something, gets credits and bids", async ([, , attic]) => {
  const { page } = attic;
  await go(page, "#/auctions");
  await page.getByRole("button", { name: "Start an auction" }).click();
  await page.getByLabel("What do you sell?").fill("a bicycle");
  await page.getByRole("button", { name: "Start auction" }).click();
  await page.getByRole("button", { name: "Add a sample bidder" }).click();
  await page.getByRole("button", { name: "Get 100 credits" }).click();
  await page.getByText("sample-bidder has 100 credits.").waitFor();
  await bid(attic, "Your bid", 30, "Bid");
  await page.getByText("sample-bidder leads with 30 credits.").waitFor();
  await closeAuction(attic);

  await page
    .getByText("sample-bidder won with the highest bid, and pays 30 credits.")
    .waitFor();
  assert.deepEqual(
    await readCells(page.getByRole("table", { name: "Price" })),
    [
      ["Highest bid, by sample-bidder", "30"],
      ["Price", "30"],
    ],
  );
});
