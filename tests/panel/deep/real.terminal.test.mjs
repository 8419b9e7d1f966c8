// Terminal in an agent of a real node, under the content security policy of the panel.

import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { go, setUpPanel } from "../support/harness.mjs";

const { real } = setUpPanel();

test("shell in an agent shows its output in colour, and outlasts a look at another tab", async () => {
  await real({ names: ["studio"] }, async ({ page }) => {
    await go(page, "#/agents");
    await page.getByRole("button", { name: "Start an agent" }).first().click();
    const form = page.getByRole("dialog");
    await form.getByText("Program", { exact: true }).click();
    await form.getByLabel("Name", { exact: true }).fill("notes");
    await form.getByLabel("Command").fill("sleep 900");
    await form.getByRole("button", { name: "Start notes" }).click();
    await form.waitFor({ state: "detached" });
    await go(page, "#/agents/notes?tab=logs");
    await page.getByText("started as process").first().waitFor();
    const showPart = (name) =>
      page.locator("label").getByText(name, { exact: true }).click();

    await page.getByRole("button", { name: "Terminal", exact: true }).click();
    await page.getByRole("button", { name: "Open a terminal" }).click();
    await page.locator(".xterm textarea:focus").waitFor({ state: "attached" });
    await page.keyboard.type(
      "printf '\\033[38;2;0;0;200m%s\\n' $((6 * 7))$COVEY_AGENT\n",
    );
    await page.locator(".xterm-rows").getByText("42notes").waitFor();
    await page
      .getByText("studio opened a terminal in the agent")
      .first()
      .waitFor();
    await showPart("History");
    await showPart("Logs");
    await page.locator(".xterm-screen").click();
    await page.keyboard.type("exit 3\n");

    await page.getByText("The command has ended with exit code 3.").waitFor();
    await expect(
      page.locator(".xterm-rows"),
      "the style sheets of the emulator apply",
    ).toHaveCSS("font-family", /JetBrains Mono/u);
  });
});
