// Tests a vote on two real nodes.

import { test } from "node:test";

import { go, setUpPanel } from "./support/harness.mjs";
import { takeScreenshot } from "./support/review.mjs";

const { real } = setUpPanel();

test("newcomer runs a vote with sample agents, and reads who said what", async () => {
  await real({ nodes: 2 }, async ({ page }) => {
    await go(page, "#/sessions");
    await page.getByText("No sessions yet").waitFor();
    await takeScreenshot(page, "sessions-none");
    await page
      .getByRole("button", { name: "Try a vote with sample agents" })
      .click();
    await page.getByLabel("Question").fill("Pizza tonight?");
    await page.getByRole("checkbox", { checked: true }).nth(2).waitFor();
    await page.getByRole("button", { name: "Start session" }).click();

    await page
      .getByRole("heading", { name: "Pizza tonight?", level: 1 })
      .waitFor();
    await page
      .getByText(/^The answer is “(yes|no)”, with [23] of 3 votes\.$/)
      .waitFor();
    for (const name of ["sample-ada", "sample-ben", "sample-cleo"]) {
      const turn = page.getByRole("article", { name });
      await turn.getByText(/^Votes (yes|no)$/).waitFor();
      await turn.getByText("busy within the last minute").waitFor();
    }
  });
});
