// Tests the pages of sessions on recorded nodes.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("session shows its result, tally and conversation, and is exported and replayed", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const sessions = node.replyTo("session.list");
    sessions.find(({ state }) => state === "running").remaining_ms = 41_000;
    await go("#/sessions");
    const runningRow = page.getByRole("row", { name: /which index to build/ });
    await runningRow.getByText("Voting", { exact: true }).waitFor();
    await runningRow.getByText("41 s left", { exact: true }).waitFor();
    await page.getByRole("row", { name: /deploy 2.4/ }).click();
    const sheet = page.getByRole("main");
    await sheet
      .getByRole("heading", { name: "deploy 2.4", level: 1 })
      .waitFor();
    const { id } = sessions.find(({ subject }) => subject === "deploy 2.4");
    const { tally } = node.replyTo("session.get", { session: id });
    await expect(
      sheet.getByRole("region", { name: "Tally" }).getByRole("definition"),
    ).toHaveText(tally.rows.map(({ amount }) => `${amount} of 3`));
    await sheet
      .getByText("The line marks what is needed: more than half.")
      .waitFor();
    await sheet.getByRole("img", { name: /^scout: No answer/ }).waitFor();
    const turns = sheet
      .getByRole("log", { name: "Conversation" })
      .getByRole("article");
    await expect(turns).toHaveCount(3);
    await turns.getByText("scout did not answer in time").waitFor();

    await sheet.getByText("Details", { exact: true }).click();
    const download = page.waitForEvent("download");
    await sheet.getByRole("button", { name: "Export" }).click();
    const fileText = await readFile(await (await download).path(), "utf8");
    assert.equal(JSON.parse(fileText).row.subject, "deploy 2.4");

    await sheet.getByRole("slider").fill("1");
    await turns.nth(1).waitFor({ state: "detached" });
    await turns.getByText(/^Votes /).waitFor();
    await sheet.getByRole("link", { name: "Sessions" }).click();
    const buffer = Buffer.from(fileText);
    const file = { name: "vote.json", mimeType: "application/json", buffer };
    await page.locator("input[type=file]").setInputFiles(file);
    await sheet.getByText("Exported session").waitFor();
  });
});

test("participants are searched among many agents", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const scout = node.row("agents", "scout");
    const clerks = Array.from({ length: 9 }, (_, i) => ({
      ...scout,
      id: `clerk-${i}`,
    }));
    node.setRows("agents", [scout, ...clerks]);
    await go("#/sessions?do=start");
    const dialog = page.getByRole("dialog", { name: "Start a session" });
    await dialog.getByLabel("Find participants").fill("scout");
    await dialog
      .getByRole("button", { name: "Select 1", exact: true })
      .waitFor();
    await expect(dialog.getByRole("checkbox")).toHaveCount(1);
  });
});

test("page without sessions leads with three uses, and has the protocols one level down", async () => {
  await replay("alone", {}, async ({ page, go }) => {
    await go("#/sessions");
    const uses = page
      .getByRole("main")
      .getByRole("listitem")
      .getByRole("button");
    await expect(uses).toHaveText([
      "Ask people…",
      "Ask the models…",
      "Approve a step…",
    ]);
    const protocol = page.getByRole("button", { name: "Call for offers" });
    await expect(protocol).toHaveCount(0);

    await page.getByRole("button", { name: "Other kinds…" }).click();
    await protocol.click();

    await expect(page.getByLabel("Kind", { exact: true })).toHaveValue(
      "contract_net",
    );
  });
});
