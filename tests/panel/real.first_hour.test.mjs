// Counts the clicks of the first hour with two computers. The user pairs them, starts the web
// service of the tutorial, opens its page, loses the computer that runs it, and reads on Home what
// happened.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { dropText } from "./support/drop.mjs";
import { eventually } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";
import { findCard, findChip } from "./support/home.mjs";
import { findAgent, waitUntil } from "./support/seed.mjs";

const TUTORIAL = new URL(
  "../../docs/tutorials/first-cluster.md",
  import.meta.url,
);
const MAX_CLICKS = 6;

const { withCluster } = setUpPanel();

test("six clicks lead to a web service that survives the loss of its computer", async () => {
  await withCluster(
    { reducedMotion: "no-preference", expected: /status of 50[34]/ },
    async ({ cluster, openWindow }) => {
      const studio = await cluster.start("studio");
      const kitchen = await cluster.start("kitchen");
      const { page: host } = await openWindow(studio);
      const { page } = await openWindow(kitchen);

      let clicks = 0;
      const click = async (target) => {
        clicks += 1;
        await target.click();
      };
      const findButton = (name) => page.getByRole("button", { name }).first();
      const [, program] = /```python\n([^]*?)```/.exec(
        readFileSync(TUTORIAL, "utf8"),
      );

      await click(findButton("Ask to join studio"));
      await eventually(async () => {
        const readCode = (side) =>
          side.locator(".code :is(.digits, .words)").allInnerTexts();
        const [shown, asked] = [await readCode(host), await readCode(page)];
        assert.equal(shown.length, 2);
        assert.deepEqual(shown, asked);
      });
      await click(host.getByRole("button", { name: "Accept kitchen" }));
      await host.getByText("Press Codes match on kitchen").waitFor();
      await click(findButton("Codes match"));
      await findCard(page, "studio").waitFor();
      await click(findButton("Web service"));
      await page.getByRole("region", { name: "Files" }).waitFor();
      assert.equal(
        await page.getByRole("dialog").getByRole("textbox").count(),
        3,
      );
      await dropText(page, "hello.py", program);
      await click(findButton("Start hello"));
      const waitUntilRunning = (nodeName) =>
        page
          .locator("main .state", {
            hasText: new RegExp(`Running.*${nodeName}`),
          })
          .waitFor();
      await waitUntilRunning("");
      await waitUntil(
        "studio knows that hello runs",
        async () => (await findAgent(studio, "hello"))?.phase === "running",
      );
      // The service may run there already. Losing the founder is the worst case.
      await studio.call("agent.move", { name: "hello", to: studio.id });
      await waitUntilRunning("studio");
      await page
        .getByRole("navigation", { name: "Pages" })
        .getByRole("link", { name: "Home" })
        .click();
      const [lost, survivor] = [
        findCard(page, "studio"),
        findCard(page, "kitchen"),
      ];
      await findChip(lost, "hello").waitFor();
      await survivor
        .getByText("1 agent moves here if its computer fails")
        .waitFor();
      const newTab = page.context().waitForEvent("page");
      await click(lost.getByRole("link", { name: "Open hello" }));
      const tab = await newTab;
      await tab.getByText("Hello from").waitFor();

      await host.close();
      await studio.kill();

      const response = await tab.reload();
      assert.equal(response.status(), 200);
      await tab.getByText("Hello from").waitFor();
      await page
        .getByRole("status", { name: "Recent moves" })
        .getByText(/studio.*hello moved to kitchen/)
        .waitFor();
      await findChip(survivor, "hello")
        .getByText("Healthy", { exact: true })
        .waitFor();
      await findChip(lost, "hello", "Moved away").waitFor();
      await lost.getByText(/^Unreachable since/).waitFor();
      assert.ok(clicks <= MAX_CLICKS, `${clicks} clicks`);
    },
  );
});
