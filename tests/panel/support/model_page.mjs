// Streams a chat from a page of a development server, with the address and the key in the arguments.
// Without a key of Covey, a page of another site must fail.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";

import { launch } from "./browser.mjs";

const [address, key] = process.argv.slice(2);
const site = createServer((_, response) => {
  response.setHeader("Content-Type", "text/html");
  response.end("<title>Chat</title>");
});
await once(site.listen(0, "127.0.0.1"), "listening");
const browser = await launch([
  "--no-proxy-server",
  "--host-resolver-rules=MAP foreign.example 127.0.0.1",
]);
const page = await browser.newPage();

async function chatFrom(host) {
  await page.goto(`http://${host}:${site.address().port}/`);
  return page.evaluate(
    async ([address, key]) => {
      const response = await fetch(`${address}/v1/chat/completions`, {
        method: "POST",
        headers: {
          authorization: `Bearer ${key}`,
          "content-type": "application/json",
        },
        body: JSON.stringify({
          model: "smol",
          messages: [{ role: "user", content: "Hello" }],
          max_tokens: 4,
          stream: true,
        }),
      });
      return response.text();
    },
    [address, key],
  );
}

assert.match(await chatFrom("localhost"), /\[DONE\]/u);
if (!key.startsWith("sk-covey-"))
  await assert.rejects(chatFrom("foreign.example"), /Failed to fetch/u);

await browser.close();
site.close();
