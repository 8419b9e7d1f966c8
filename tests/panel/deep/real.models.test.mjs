// Tests shared models and their keys on real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { expectAccessible, go, setUpPanel } from "../support/harness.mjs";
import { serveModel } from "../support/models.mjs";

const { real } = setUpPanel();

const TWO_ADMINS = { names: ["studio", "kitchen"], role: "admin" };

test("model server is shared, a hosted API is added, and both answer", async () => {
  await real(TWO_ADMINS, async ({ page, other, openWindow }) => {
    const kitchen = await openWindow(other);
    const local = await serveModel("llama");
    const hosted = await serveModel("gpt", "sk-test");
    try {
      await go(page, "#/models");
      await page.getByRole("button", { name: "Share a model server" }).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByLabel("Address").fill(`localhost:${local.port}`);
      await dialog.getByRole("button", { name: "Share server" }).click();
      await page.getByRole("button", { name: "Add a hosted API" }).click();
      await dialog.getByLabel("Provider").selectOption("Another provider");
      await dialog.getByLabel("API key").fill("sk-test");
      await dialog
        .getByLabel("Address")
        .fill(`http://127.0.0.1:${hosted.port}`);
      await dialog.getByRole("button", { name: "Add API" }).click();

      await go(kitchen.page, "#/models");
      const chat = kitchen.page.getByRole("region", { name: "Chat" });
      // The second model gets the first message and its answer as well.
      for (const [model, messages] of [
        ["llama", 1],
        ["gpt", 3],
      ]) {
        await chat.getByLabel("Model").selectOption(model);
        await chat.getByLabel("Message").fill("Hello,\nmodel");
        await kitchen.page.keyboard.press("Enter");
        await chat
          .locator("strong", { hasText: `${model} read ${messages}` })
          .waitFor();
      }
      await expect(chat.locator("img")).toHaveCount(0);
      await expect(chat.getByRole("link")).toHaveText(["pixel", "pixel"]);
      await expectAccessible(kitchen.page);

      await chat.getByText(/^hosted on /u).waitFor();

      const servers = page.getByRole("region", { name: "Servers and APIs" });
      await servers.getByLabel("Use of hosted").selectOption("fallback");
      await expect(kitchen.page.getByLabel("Use of hosted")).toHaveValue(
        "fallback",
      );
      await page.getByRole("button", { name: "Add a name…" }).click();
      await dialog.getByLabel("Name that programs use").fill("gpt-4o");
      await dialog.getByLabel("llama").check();
      await dialog.getByRole("button", { name: "Add name" }).click();
      const names = page.getByRole("region", { name: "Other names" });
      await names.getByText("gpt-4o stands for llama").waitFor();
      await names.getByRole("button", { name: "Remove" }).click();
      await names.getByRole("listitem").waitFor({ state: "detached" });

      for (const name of ["hosted", "models"]) {
        const item = servers
          .getByRole("listitem")
          .filter({ has: page.getByRole("link", { name }) });
        await item.getByRole("button", { name: "Remove…" }).click();
        await page.getByRole("button", { name: `Remove ${name}` }).click();
      }
      await page.getByText("No shared models yet").waitFor();
    } finally {
      local.close();
      hosted.close();
    }
  });
});

test("key for the models gets a budget, and is revoked", async () => {
  await real({}, async ({ page }) => {
    await go(page, "#/models");
    await page.getByRole("button", { name: "New key…" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Name").fill("Phone of Ann");
    await dialog.getByRole("button", { name: "Create key" }).click();
    await dialog.getByText(/^sk-covey-[\da-f]{64}$/u).waitFor();
    await dialog.getByRole("button", { name: "Done" }).click();

    const keys = page.getByRole("list", { name: "Keys for the models" });
    await keys.getByRole("button", { name: "Budget…" }).click();
    await dialog.getByRole("combobox").selectOption("Each month");
    await dialog.getByLabel("Tokens").fill("500");
    await dialog.getByRole("button", { name: "Save budget" }).click();
    await keys.getByText("0 of 500 tokens this month").waitFor();

    await keys.getByRole("button", { name: "Revoke…" }).click();
    await page
      .getByRole("button", { name: "Revoke the key of phone-of-ann" })
      .click();
    await keys.waitFor({ state: "detached" });
  });
});
