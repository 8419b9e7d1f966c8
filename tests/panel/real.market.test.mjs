// Tests an auction on two real nodes, from its form to the ledger.

import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { readCells } from "./support/forms.mjs";
import { go, setUpPanel } from "./support/harness.mjs";

const { real } = setUpPanel();

test("newcomer sells something, and the other computer shows the payment", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, openWindow }) => {
    await go(page, "#/auctions");
    await page.getByRole("button", { name: "Start an auction" }).click();
    await page.getByLabel("What do you sell?").fill("a bicycle");
    await page.getByRole("button", { name: "Start auction" }).click();
    await page.getByRole("button", { name: "Add a sample bidder" }).click();
    await page.getByRole("button", { name: "Get 100 credits" }).click();
    await page.getByText("sample-bidder has 100 credits.").waitFor();
    await page.getByLabel("Your bid").fill("30");
    await page.getByRole("button", { name: "Bid", exact: true }).click();
    await page.getByText("sample-bidder leads with 30 credits.").waitFor();
    await page.getByRole("button", { name: "Close now…" }).click();
    await page.getByRole("button", { name: "Close auction" }).click();

    await page
      .getByText("sample-bidder won with the highest bid, and pays 30 credits.")
      .waitFor();
    await expect
      .poll(() => readCells(page.getByRole("table", { name: "Price" })))
      .toEqual([
        ["Highest bid, by sample-bidder", "30"],
        ["Price", "30"],
      ]);

    const otherWindow = await openWindow(other);
    await otherWindow.go("#/auctions?view=ledger");
    const accounts = otherWindow.page.getByRole("grid", { name: "Accounts" });
    await expect
      .poll(async () => Object.fromEntries(await readCells(accounts)))
      .toEqual({ [node.name]: "30", "sample-bidder": "70" });
  });
});
