// Tests the keyboard in tables, forms and the palette.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("rows are navigated and opened, and the keyboard resumes at the same row", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.locator('[role="row"][aria-rowindex="3"]').waitFor();
    await page.keyboard.press("j");
    await page.keyboard.press("j");
    const focusedRow = page.locator(":focus");
    await expect(focusedRow).toHaveAttribute("aria-rowindex", "3");
    await page.keyboard.press("Enter");
    await page.locator("main .state").waitFor();
    await page.keyboard.press("Escape");
    await page.locator('[role="row"][aria-rowindex="3"]').waitFor();
    await page.keyboard.press("j");
    await expect(focusedRow).toHaveAttribute("aria-rowindex", "3");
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
    await expect(command).toHaveValue("./serve");

    await page.keyboard.press("Escape");
    await form.waitFor({ state: "detached" });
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
