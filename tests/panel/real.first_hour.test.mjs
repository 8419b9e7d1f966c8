// The first hour with two computers, in clicks: pair, start the web service of the README, open its
// page, lose the computer it runs on.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { launch, open } from "./support/browser.mjs";
import { Cluster } from "./support/cluster.mjs";

const README = new URL("../../README.md", import.meta.url);
/** Timeout, with room for a busy machine. */
const TIMEOUT_MS = 30_000;
/** Maximum time until the other computer serves the page. */
const ANSWER_MS = 5_000;
const MOST_CLICKS = 5;

test("five clicks lead to a web service that survives the loss of its computer", async (t) => {
  const cluster = new Cluster();
  const browser = await launch();
  t.after(async () => {
    await browser.close();
    await cluster.end();
  });
  const studio = await cluster.start("studio");
  const kitchen = await cluster.start("kitchen");
  const { page: host } = await open(browser, studio.panel);
  const { page } = await open(browser, kitchen.panel);
  for (const window of [host, page]) window.setDefaultTimeout(TIMEOUT_MS);
  let clicks = 0;
  const click = async (target) => {
    clicks += 1;
    await target.click();
  };
  const button = (name) => page.getByRole("button", { name }).first();
  const [, program] = /```python\n([^]*?)```/.exec(
    readFileSync(README, "utf8"),
  );

  await click(button("Ask to join studio"));
  await click(host.getByRole("button", { name: "Accept kitchen" }));
  await page.getByRole("row", { name: /studio/ }).waitFor();
  await click(button("Web service"));
  await page.getByLabel("Files", { exact: true }).setInputFiles({
    name: "hello.py",
    mimeType: "text/x-python",
    buffer: Buffer.from(program),
  });
  await click(button("Start hello"));
  const runs = (where) =>
    page
      .locator("main .state", { hasText: new RegExp(`Running.*${where}`) })
      .waitFor();
  await runs("");
  // The service may run there already. Losing the founder is the worst case.
  await studio.call("agent.move", { name: "hello", to: studio.id });
  await runs("studio");
  const opened = page.context().waitForEvent("page");
  await click(page.getByRole("button", { name: "Open", exact: true }));
  const tab = await opened;
  await tab.getByText("Hello from").waitFor();

  await studio.kill();

  const answer = await tab.reload({ timeout: ANSWER_MS });
  assert.equal(answer.status(), 200);
  await tab.getByText("Hello from").waitFor();
  assert.ok(clicks <= MOST_CLICKS, `${clicks} clicks`);
});
