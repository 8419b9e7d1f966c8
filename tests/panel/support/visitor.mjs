// Uses Django, socket.io and JupyterLab as a browser on a device without Covey does.
// The argument is the address of a computer, to which all host names lead.

import assert from "node:assert/strict";
import { createServer } from "node:http";

import { launch } from "./browser.mjs";

const rules = `MAP foreign.example 127.0.0.1, MAP * ${process.argv[2]}`;
const browser = await launch([`--host-resolver-rules=${rules}`]);
const context = await browser.newContext({ ignoreHTTPSErrors: true });
context.setDefaultTimeout(120_000);
const page = await context.newPage();

await page.goto("https://shop.home.arpa/admin/");
await page.fill("#id_username", "ann");
await page.fill("#id_password", "secret");
await page.click('input[type="submit"]');
await page.waitForSelector("#user-tools");

await page.goto("http://chat.local:4703/");
assert.equal(new Set(await page.evaluate(askReplicas)).size, 1);

await page.goto("http://lab.local:4703/lab?token=secret");
await page.waitForSelector(".jp-Launcher");
assert.equal(await page.evaluate(calculate, "6 * 7"), "42");

const foreign = createServer((_, response) => {
  response.setHeader("Content-Type", "text/html");
  response.end(
    '<form method="post" action="http://chat.local:4703/"><button>Send</button></form>',
  );
}).listen(8_000, "127.0.0.1");
await page.goto("http://foreign.example:8000/");
const [refusal] = await Promise.all([
  page.waitForResponse("http://chat.local:4703/"),
  page.click("button"),
]);
assert.equal(refusal.status(), 403);

await browser.close();
foreign.close();

/** Runs in the page, and returns the process that answers each of six sessions by long polling. */
async function askReplicas() {
  const answers = [];
  for (let session = 0; session < 6; session += 1) {
    const options = {
      transports: ["polling"],
      forceNew: true,
      reconnection: false,
    };
    const socket = globalThis.io(options);
    answers.push(await socket.timeout(60_000).emitWithAck("who"));
    socket.close();
  }
  return answers;
}

/** Runs in the page, and returns the result of `code` in a new kernel of Jupyter. */
async function calculate(code) {
  const response = await fetch("/api/kernels?token=secret", { method: "POST" });
  const { id } = await response.json();
  const socket = new WebSocket(
    `ws://${location.host}/api/kernels/${id}/channels`,
  );
  const header = {
    msg_id: "1",
    msg_type: "execute_request",
    session: "1",
    version: "5.3",
  };
  const request = {
    channel: "shell",
    header,
    parent_header: {},
    metadata: {},
    content: { code, silent: false },
  };
  socket.onopen = () => socket.send(JSON.stringify(request));
  return new Promise((resolve, reject) => {
    socket.onclose = () =>
      reject(new Error("the kernel's connection has ended"));
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(data);
      if (message.header.msg_type === "execute_result")
        resolve(message.content.data["text/plain"]);
    };
  });
}
