// MCP server of a real node, whose tool waits for an approval.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";

import { go, setUpPanel } from "../support/harness.mjs";
import { TIMEOUT_MS } from "../support/seed.mjs";

const RESULTS = {
  "server/discover": { capabilities: { tools: {} } },
  "tools/list": { tools: [{ name: "send", inputSchema: { type: "object" } }] },
  "tools/call": { content: [{ type: "text", text: "sent" }] },
};

const { real } = setUpPanel();

test("tool of a server runs once a person has allowed its arguments", async (t) => {
  const methods = [];
  const server = createServer(async (request, response) => {
    const { id, method } = await json(request);
    methods.push(method);
    response.end(
      JSON.stringify({ jsonrpc: "2.0", id, result: RESULTS[method] }),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());

  await real({}, async ({ page, node }) => {
    await node.call("agent.start", {
      spec: {
        name: "mail",
        runtime: { kind: "endpoint", port: server.address().port },
        ports: [{ protocol: "mcp" }],
        placement: { strategy: "pinned" },
        mcp: { approve: ["send"] },
      },
    });
    await go(page, "#/models");
    await page.getByRole("list", { name: "Tools of mail" }).waitFor();
    await go(page, "#/");

    const call = node.call("agent.call", {
      name: "mail",
      method: "send",
      params: { to: "ada" },
      timeout_ms: TIMEOUT_MS,
    });
    const question = page.getByRole("region", { name: /Allow mail to run/u });
    await question.getByText('{"to":"ada"}').waitFor();
    assert.ok(!methods.includes("tools/call"));
    await question.getByRole("button", { name: "Yes" }).click();

    assert.match(JSON.stringify(await call), /sent/u);
  });
});
