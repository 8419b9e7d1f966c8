// A market on a real cluster of three, from the panel alone: credits, one auction of each kind to its
// settlement by bids from panels and from agents, and one ledger on all nodes.

import assert from "node:assert/strict";

import { go, seriousFaults } from "./support/harness.mjs";
import { cellsOf, TIMEOUT_MS, startAgents, story } from "./support/three.mjs";
import { until } from "./support/webdriver.mjs";

const { three, step, screenshot } = story("market");
const LONG = { "Duration (s)": 600 };

const sheetOf = ({ page }) => page.getByRole("complementary");

/** Opens an auction in one window, and selects it in all windows. */
async function openAuction({ page }, lot, kind, options, more = () => {}) {
  await go(page, "#/auctions");
  await page.getByRole("button", { name: "Start an auction" }).click();
  const dialog = page.getByRole("dialog", { name: "Start an auction" });
  await dialog.getByLabel("Lot", { exact: true }).fill(lot);
  await dialog.getByLabel("Type").selectOption(kind);
  for (const [label, value] of Object.entries(options))
    await dialog.getByLabel(label, { exact: true }).fill(String(value));
  await more(dialog);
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
async function close({ page }) {
  await page.getByRole("button", { name: "Close now…" }).click();
  await page.getByRole("button", { name: /^Close auction \d+$/ }).click();
}

/** Waits until all windows show the outcome, and compares the payments. The sale comes first. */
async function assertOutcome(outcome, flows) {
  for (const window of three.windows) {
    const sheet = sheetOf(window);
    await sheet.getByText(outcome, { exact: true }).waitFor();
    const table = sheet.getByRole("table", { name: "Payments" });
    const [payment, ...rest] = await cellsOf(table);
    assert.deepEqual([payment, ...inOrder(rest)], flows, window.name);
  }
}

/** Sorts refunds, whose order is unspecified. */
const inOrder = (flows) =>
  flows.toSorted(([, one], [, other]) => one.localeCompare(other));

/** Waits until all windows show this number of unrevealed bids. */
async function sealed(bids) {
  for (const window of three.windows)
    await sheetOf(window).getByText(`${bids}, 0 revealed.`).waitFor();
}

step("bidders of two runtimes run", async ([studio, kitchen]) => {
  await startAgents(studio.page, {
    ...{ template: "Bidder", name: "one", can: "render" },
  });
  await startAgents(kitchen.page, {
    ...{ template: "Program", name: "two", can: "render" },
    ...{ command: "python3 agent.py --budget 200" },
    ...{ example: "bidder/agent.py" },
  });
});

step("credits are issued to accounts by name", async ([studio]) => {
  const { page } = studio;
  await go(page, "#/auctions?view=ledger");
  await page.getByText("No credits yet").waitFor();
  await screenshot(page, "ledger-none");
  const to = page.getByLabel("Account", { exact: true });
  await to.fill("cellar");
  await page.getByText("Name not found, or not unique.").waitFor();
  for (const [name, credits] of [
    ["kitchen", 500],
    ["attic", 400],
    ["one", 300],
    ["two", 200],
  ]) {
    await to.fill(name);
    await page.getByLabel("Amount", { exact: true }).fill(String(credits));
    await page.getByRole("button", { name: "Issue", exact: true }).click();
    await page.getByText(`${credits} credits issued to ${name}`).waitFor();
  }
});

step("highest open bid wins an English auction", async (windows) => {
  const [studio, kitchen, attic] = windows;
  await openAuction(studio, "an hour of a GPU", "english", {
    ...{ ...LONG, "Increment (credits)": 5, "Reserve (credits)": 50 },
  });
  await screenshot(kitchen.page, "english-new");
  await bid(kitchen, "Your bid", 50, "Bid");
  await sheetOf(attic).getByText("kitchen bid 50.").waitFor();
  // More than the bidder has cannot be sent.
  await sheetOf(attic).getByLabel("Your bid").fill("401");
  await sheetOf(attic)
    .locator('[title="You have 400 credits."][aria-disabled="true"]')
    .waitFor();
  await bid(attic, "Your bid", 60, "Bid");
  await sheetOf(kitchen).getByText("attic bid 60.").waitFor();
  await bid(kitchen, "Your bid", 70, "Bid");
  for (const window of windows)
    await sheetOf(window).getByText("kitchen bid 70.").waitFor();
  await screenshot(attic.page, "english");
  await screenshot(studio.page, "english-seller");
  await close(studio);
  await assertOutcome("kitchen won with a bid of 70 and pays 70 to studio.", [
    ["Payment", "kitchen", "studio", "70"],
  ]);
  await screenshot(studio.page, "english-over");
});

step(
  "first buyer in a Dutch auction pays the current price",
  async ([, kitchen, attic]) => {
    await openAuction(kitchen, "a rack", "dutch", {
      ...{ ...LONG, "Start (credits)": 100, "Floor (credits)": 60 },
      ...{ "Step (credits)": 10, "Interval (ms)": 1000 },
    });
    await screenshot(attic.page, "dutch");
    await sheetOf(attic).getByText("floor price reached").waitFor();
    await bid(attic, "Maximum price", 65, "Buy");
    await assertOutcome("attic won with a bid of 60 and pays 60 to kitchen.", [
      ["Payment", "attic", "kitchen", "60"],
    ]);
    await screenshot(attic.page, "dutch-over");
  },
);

step(
  "highest sealed bid pays itself in a first price auction",
  async (windows) => {
    const [studio, kitchen, attic] = windows;
    await openAuction(studio, "a domain", "first_price", {
      ...{ ...LONG, "Reserve (credits)": 20 },
    });
    await bid(kitchen, "Your bid", 80, "Send sealed bid");
    await sealed("1 bid");
    await bid(attic, "Your bid", 90, "Send sealed bid");
    await sealed("2 bids");
    await screenshot(studio.page, "first-price-sealed");
    await close(studio);
    await assertOutcome("attic won with a bid of 90 and pays 90 to studio.", [
      ["Payment", "attic", "studio", "90"],
      ["Refund", "kitchen", "kitchen", "49"],
    ]);
    await screenshot(studio.page, "first-price-over");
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
    const options = { ...LONG, "Reserve (credits)": 20 };
    await openAuction(studio, lot, "vickrey", options, async (dialog) => {
      await dialog.getByLabel("Capability").fill("render");
      await dialog.getByLabel("Invite these agents to bid").check();
      await screenshot(studio.page, "create");
    });
    await sealed("2 bids");
    await screenshot(attic.page, "vickrey-sealed");
    await close(studio);
    await assertOutcome("one won with a bid of 70 and pays 55 to studio.", [
      ["Payment", "one", "studio", "55"],
      ["Refund", "one", "one", "15"],
      ["Refund", "two", "two", "20"],
    ]);
    await screenshot(attic.page, "vickrey-over");
    assert.deepEqual(await seriousFaults(attic.page), []);
  },
);

step("all windows have one ledger, and it is right", async (windows) => {
  const expected = {
    "Issued credits": "-1,400 0",
    ...{ Escrow: "0 0", studio: "215 0", kitchen: "490 0", attic: "250 0" },
    ...{ one: "245 0", two: "200 0" },
  };
  for (const { page, name } of windows) {
    await go(page, "#/auctions?view=ledger");
    const accounts = page.getByRole("grid", { name: "Accounts" });
    await accounts.waitFor();
    const rows = await cellsOf(accounts);
    assert.deepEqual(
      Object.fromEntries(
        rows.map(([who, , balance, held]) => [who, `${balance} ${held}`]),
      ),
      expected,
      name,
    );
  }
  const [{ page }] = windows;
  await screenshot(page, "ledger");
  await page.getByRole("row", { name: /^kitchen/ }).click();
  const statement = page.getByRole("table", { name: "Statement" });
  await until(
    "statement explains the balance",
    async () => (await cellsOf(statement)).at(0)?.at(-1) === "490",
    TIMEOUT_MS,
  );
  await screenshot(page, "statement");
  assert.deepEqual(await seriousFaults(page), []);
  // One bid was more than its bidder has, and was refused.
  three.assertNoFaults(/status of 409/);
});
