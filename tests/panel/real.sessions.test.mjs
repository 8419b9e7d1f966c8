// Tests a vote with a person on a real node.

import { test } from "node:test";

import { go, setUpPanel } from "./support/harness.mjs";
import { takeScreenshot } from "./support/review.mjs";
import { withAgents } from "./support/seed.mjs";

const { real } = setUpPanel();

test("person reads the advice, and decides on the page of the session at the width of a phone", async () => {
  await real({ seed: withAgents("clerk-1") }, async ({ page }) => {
    await page.setViewportSize({ width: 390, height: 844 });
    await go(page, "#/sessions");
    await page.getByText("No sessions yet").waitFor();
    await takeScreenshot(page, "sessions-none");
    await page.getByRole("button", { name: "Ask people…" }).click();
    await page.getByLabel("Question").fill("Run the backup now?");
    await page.getByRole("checkbox", { name: "clerk-1" }).check();
    await page.getByRole("button", { name: "Ask", exact: true }).click();

    await page.waitForURL(/#\/sessions\/1$/);
    const question = page.getByRole("region", { name: "Your answer" });
    await question.getByText(/^Advises (yes|no)$/).waitFor();
    await question.getByText("busy within the last minute").waitFor();
    await question.getByRole("button", { name: "No", exact: true }).click();

    await page.getByText("The answer is “no”.").waitFor();
    await page
      .getByRole("article", { name: "You", exact: true })
      .getByText("Votes no")
      .waitFor();
  });
});
