// Tests the guides that are built into the panel.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("guide of a page opens with its picture and its links, and no request leaves the origin", async () => {
  await replay("three", {}, async ({ page, server, go }) => {
    const origins = new Set();
    page.on("request", (request) => origins.add(new URL(request.url()).origin));
    await go("#/settings");

    await page.getByRole("button", { name: "Help for this page" }).click();
    const guide = page.getByRole("dialog", { name: "Change a setting" });
    await expect
      .poll(() => guide.locator("img").evaluate((img) => img.naturalWidth))
      .toBeGreaterThan(0);
    await expectAccessible(page);

    await guide.getByRole("link", { name: "covey.toml" }).click();
    await expect(
      page.getByRole("heading", { name: "covey.toml" }),
    ).toBeInViewport();
    await page.getByRole("button", { name: "Back", exact: true }).click();
    await guide.getByRole("button", { name: "Done" }).click();

    await page.waitForURL(/#\/settings$/);
    assert.deepEqual([...origins], [server.origin]);
  });
});

test("problem links to the section of its guide, on a phone too", async () => {
  await replay("home", { size: "phone" }, async ({ page }) => {
    await page
      .getByRole("listitem")
      .filter({ hasText: "the ladder slipped" })
      .getByRole("link", { name: "Guide" })
      .click();

    await expect(
      page.getByRole("heading", { name: "My service doesn't start" }),
    ).toBeInViewport();
  });
});

test("palette offers help, and finds a guide by its title", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("Control+k");
    const field = page.getByRole("combobox");
    await field.fill("help");
    await expect(page.getByRole("option").first()).toContainText(/^Help/);

    await field.fill("free disk");
    await page.getByRole("option", { name: "Guide: Free disk space" }).click();

    await page.getByRole("dialog", { name: "Free disk space" }).waitFor();
  });
});
