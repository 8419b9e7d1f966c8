// Browses for another program, and verifies certificates as any browser does. Each input line is a
// URL to open in a new tab, or empty to stay. The answer describes the page in a line of JSON.

import { createInterface } from "node:readline";

import { launch, SIZES } from "./browser.mjs";

const browser = await launch(["--no-proxy-server"]);
const context = await browser.newContext({ viewport: SIZES.phone });
let page = await context.newPage();
for await (const url of createInterface({ input: process.stdin })) {
  const result = await read(url).then(
    (text) => ({ text, is_loaded: true }),
    (error) => ({ text: error.message, is_loaded: false }),
  );
  console.log(JSON.stringify({ url: page.url(), ...result }));
}
await browser.close();

async function read(url) {
  if (url) {
    await page.close();
    page = await context.newPage();
    const status = (await page.goto(url, { waitUntil: "commit" })).status();
    // The page for a device that is not paired has the status 401.
    if (status !== 200 && status !== 401) throw new Error(`status ${status}`);
  }
  return page.locator("body").textContent();
}
