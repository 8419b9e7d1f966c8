// Tests that a reply which arrives after the user has moved on leaves the user in place.

import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { chooseProgram, fill, press } from "./support/forms.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("late start of an agent leaves another page and a new form alone", async () => {
  await replay("three", {}, async ({ page, node, server, go }) => {
    node.stub("agent.start");
    const release = server.holdBack("agent.start");
    const dialog = page.getByRole("dialog");
    await fillAgentForm(page, "first");
    await press(dialog, "Start first");
    await press(dialog, "Close");
    await go("#/jobs");
    await fillAgentForm(page, "second");

    release();

    await page.getByText("Starting first…").waitFor();
    await expect(page).toHaveURL(/#\/jobs$/);
    await expect(dialog.getByLabel("Name")).toHaveValue("second");
  });
});

test("late error of a closed form becomes a notice", async () => {
  await replay(
    "three",
    { expected: /status of 409/ },
    async ({ page, node, server }) => {
      node.reject("agent.start", { code: "unavailable" });
      const release = server.holdBack("agent.start");
      await fillAgentForm(page, "first");
      await press(page, "Start first");
      await press(page, "Close");

      release();

      await expect(page.getByRole("list", { name: "Notices" })).toContainText(
        "Nothing was done.",
      );
    },
  );
});

test("late start of an auction does not close the same dialog, opened again", async () => {
  await replay("three", {}, async ({ page, node, server, go }) => {
    const [{ auction }] = node.replyTo("auction.list");
    node.stub("auction.create", { auction });
    const release = server.holdBack("auction.create");
    await go("#/auctions?view=ledger&do=start");
    await fill(page, "What do you sell?", "a chair");
    await press(page, "Start auction");
    await press(page, "Close");
    await press(page, "Start an auction");
    await fill(page, "What do you sell?", "a table");

    release();

    await page.getByText("Auction started").waitFor();
    await expect(page).toHaveURL(/#\/auctions\?view=ledger$/);
    await expect(page.getByLabel("What do you sell?")).toHaveValue("a table");
  });
});

test("late transfer keeps the amount that was typed meanwhile", async () => {
  await replay("three", {}, async ({ page, node, server, go }) => {
    node.stub("ledger.transfer");
    const release = server.holdBack("ledger.transfer");
    const amount = page.getByLabel("Amount", { exact: true });
    await go("#/auctions?view=ledger");
    await page.getByLabel("Account", { exact: true }).fill("agent/planner-3");
    await amount.fill("40");
    await press(page, "Transfer");
    await amount.fill("7");

    release();

    await page.getByText("40 credits transferred").waitFor();
    await expect(page.getByRole("button", { name: "Transfer" })).toBeEnabled();
    await expect(amount).toHaveValue("7");
  });
});

test("Enter in the palette opens a result that arrives afterwards", async () => {
  await replay("three", {}, async ({ page, node, server }) => {
    const [{ lot }] = node.replyTo("auction.list");
    const release = server.holdBack("secret.list");
    await page.keyboard.press("Control+k");
    await page.keyboard.type(`$${lot}`);
    await page.getByText("Searching…").waitFor();
    await page.keyboard.press("Enter");

    release();

    await expect(page).toHaveURL(/#\/auctions\/\d+$/);
  });
});

async function fillAgentForm(page, name) {
  await page.keyboard.press("n");
  await chooseProgram(page);
  await fill(page, "Name", name);
}
