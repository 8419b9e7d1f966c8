// Tests the keyboard in pages, tables, the palette and the theme.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tick } from "./replay/generate.mjs";
import { setUpPanel, applyAndPaint } from "./support/harness.mjs";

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
      await page.keyboard.press("g");
      await page.keyboard.press(letter);
      await page
        .getByRole("heading", { name: title, level: 1 })
        .waitFor({ state: "attached" });
    }
    await page.keyboard.press("g");
    await page.keyboard.press("h");
    await page.getByRole("main", { name: "home" }).waitFor();
  });
});

test("rows are navigated and opened, and the keyboard resumes at the same row", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.keyboard.press("j");
    await page.keyboard.press("j");
    const readFocusedRow = () =>
      page.evaluate(() => document.activeElement.getAttribute("aria-rowindex"));
    assert.equal(await readFocusedRow(), "3");
    await page.keyboard.press("Enter");
    await page.locator("main .state").waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("grid", { name: "Agents" }).waitFor();
    await page.keyboard.press("j");
    assert.equal(await readFocusedRow(), "3");
    await page.keyboard.press("m");
    await page.getByText("1 marked").waitFor();
  });
});

test("entries of a form survive the first Escape", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("n");
    const form = page.getByRole("dialog");
    const command = form.getByLabel("Command", { exact: true });
    await form.getByRole("button", { name: "Web service" }).press("Enter");
    await command.fill("./serve");
    await page.keyboard.press("Escape");
    assert.equal(await command.inputValue(), "./serve");

    await page.keyboard.press("Escape");
    await form.waitFor({ state: "detached" });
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
    assert.equal(await readFocusedName(), initialName);
  });
});

test("palette finds an agent by a part of its name, and stops one after a second Enter", async () => {
  await replay("trouble", {}, async ({ page, node }) => {
    node.stub("agent.stop");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("planner-3");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "planner-3", level: 1 }).waitFor();

    await page.keyboard.press("Control+k");
    await page.keyboard.type("stop counter-1");
    const palette = page.getByRole("dialog", { name: "Search or command" });
    await palette.getByText("covey stop counter-1", { exact: true }).waitFor();
    await page.keyboard.press("Enter");
    await palette.getByText("Choose it again to confirm.").waitFor();
    assert.deepEqual(node.requestsOf("agent.stop"), []);
    await page.keyboard.press("Enter");
    await page.getByText("Stopping counter-1…").waitFor();
    assert.deepEqual(node.requestsOf("agent.stop"), [{ name: "counter-1" }]);
  });
});

test("shortcuts are off in a text field", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.keyboard.press("/");
    await page.keyboard.type("gn?");
    await page.waitForURL(/#\/agents\?q=gn%3F$/);
    assert.equal(await page.locator("dialog[open]").count(), 0);
  });
});

test("theme is switched by key and kept", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("Control+Shift+l");
    assert.equal(
      await page.evaluate(() => document.documentElement.dataset.theme),
      "dark",
    );
    await page.reload();
    await page.locator("nav").waitFor();
    assert.equal(
      await page.evaluate(() => document.documentElement.dataset.theme),
      "dark",
    );
  });
});

test("shortcut is rebound, unless the key is taken", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/settings?tab=keyboard");
    await page.getByText("Change a shortcut").click();
    await page.getByLabel("Action", { exact: true }).selectOption("go.agents");
    const field = page.getByLabel("Shortcut", { exact: true });
    await field.press("n");
    await page.getByText("Used by “Start an agent”.").waitFor();
    await field.press("Backspace");
    await field.press("z");
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.keyboard.press("z");
    await page.getByRole("heading", { name: "Agents", level: 1 }).waitFor();
  });
});
