// Tests shortcuts, and the focus in a table that changes.

import { test } from "node:test";

import { tick } from "../replay/generate.mjs";
import { expect } from "../support/expect.mjs";
import {
  applyAndPaint,
  pressSequence,
  setUpPanel,
} from "../support/harness.mjs";

const { replay } = setUpPanel();

test("g and a letter lead to each page", async () => {
  await replay("three", {}, async ({ page }) => {
    for (const [letter, title] of [
      ["a", "Agents"],
      ["j", "Jobs"],
      ["c", "Computers"],
      ["s", "Sessions"],
      ["m", "Models"],
      ["u", "Auctions"],
      ["l", "Load"],
      ["t", "Activity"],
      ["x", "Settings"],
    ]) {
      await pressSequence(page, "g", letter);
      await page
        .getByRole("heading", { name: title, level: 1 })
        .waitFor({ state: "attached" });
    }
    await pressSequence(page, "g", "h");
    await page.getByRole("main", { name: "home" }).waitFor();
  });
});

test("focus survives rows that change continuously", async () => {
  // A tick changes the restarts, which a narrower window does not show.
  await replay("three", { size: "desk" }, async ({ page, node, go }) => {
    await go("#/agents");
    await page.locator('[role="row"][aria-rowindex="2"]').focus();
    await page.keyboard.press("j");
    await page.locator('[role="row"][aria-rowindex="3"]:focus').waitFor();
    const readFocusedName = () =>
      page.locator('[role="row"]:focus input').getAttribute("aria-label");
    const initialName = await readFocusedName();
    for (let i = 0; i < 5; i += 1) {
      await applyAndPaint(page, () => tick(node));
    }
    await expect.poll(readFocusedName).toEqual(initialName);
  });
});

test("shortcuts are off in a text field", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.keyboard.press("/");
    await page.keyboard.type("gn?");
    await page.waitForURL(/#\/agents\?q=gn%3F$/);
    await expect(page.locator("dialog[open]")).toHaveCount(0);
  });
});

test("theme is switched by key and kept", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("Control+Shift+l");
    await expect(page.locator("html")).toHaveAttribute("data-theme", "dark");
    await page.reload();
    await page.locator("nav").waitFor();
    await expect(page.locator("html")).toHaveAttribute("data-theme", "dark");
  });
});

test("shortcuts without a modifier are switched off in their sheet", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("?");
    await page.getByRole("switch", { name: /^Shortcuts without/ }).click();
    await page.keyboard.press("Escape");

    await page.keyboard.press("n");

    await expect(page.locator("dialog[open]")).toHaveCount(0);
  });
});
