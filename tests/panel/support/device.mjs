// `node device.mjs LINK ADDRESS` acts as a phone: it pairs by the link, approves a question, restarts
// the agent `photos`, and waits for its revocation. It prints a line before each wait for the test.

import assert from "node:assert/strict";

import { launch, open } from "./browser.mjs";
import { expect } from "./expect.mjs";
import { go } from "./harness.mjs";

const TIMEOUT_MS = 90_000;

const [link, address] = process.argv.slice(2);
const browser = await launch([
  `--host-resolver-rules=MAP *.local ${address}`,
  "--no-proxy-server",
]);
try {
  // The test verifies the same certificate with OpenSSL.
  const options = { size: "phone", ignoreHTTPSErrors: true };
  const { page } = await open(browser, link, options);
  page.context().setDefaultTimeout(TIMEOUT_MS);
  await page
    .locator("main")
    .getByText("photos")
    .first()
    .waitFor({ state: "attached" });
  await expect(page).not.toHaveURL(/pair=/);
  const key = await page.evaluate(() => localStorage.getItem("covey.device"));
  const device = await page.evaluate(async (key) => {
    const headers = { authorization: `Bearer ${key}` };
    return (await fetch("/api/device", { headers })).json();
  }, key);
  assert.deepEqual(device, { name: "phone", role: "responder" });
  console.log("paired");

  const question = page.getByRole("region", { name: "Water the plants?" });
  await question.getByRole("button", { name: "Yes" }).click();
  await question.waitFor({ state: "detached" });
  await go(page, "#/agents/photos");
  await page
    .getByRole("button", { name: /^Restart…?$/u })
    .first()
    .click();
  const response = page.waitForResponse("**/api/command/agent.restart");
  await page.getByRole("button", { name: "Restart photos" }).click();
  assert.equal((await response).status(), 200);
  console.log("restarted");

  await page.getByText("This device is not paired.").waitFor();
  await expect(page.getByText("photos")).toHaveCount(0);
  const status = await page.evaluate(async (key) => {
    const headers = { authorization: `Bearer ${key}` };
    const request = { method: "POST", headers };
    return (await fetch("/api/command/agent.list", request)).status;
  }, key);
  assert.equal(status, 401);
} finally {
  await browser.close();
}
