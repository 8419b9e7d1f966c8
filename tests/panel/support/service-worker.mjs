// Installs an app's service worker at each `IP:PORT` of the arguments, and then uses the app from a
// dashboard on another site. Prints the answers as JSON: {ADDRESS: {ACTION: ANSWER}}.

import { once } from "node:events";
import { createServer } from "node:http";

import { launch } from "./browser.mjs";

const addresses = process.argv.slice(2);
// Without HTTPS, only a name in `.localhost` may have a service worker.
const urls = addresses.map((address, index) =>
  address.endsWith(":443")
    ? "https://wiki.home.example.org/"
    : `http://app${index}.localhost:8080/`,
);
const rules = urls.map(
  (url, index) => `MAP ${new URL(url).hostname} ${addresses[index]}`,
);

const dashboard = createServer((request, response) => {
  response.setHeader("Content-Type", "text/html");
  response.end(`<a href="${request.url.slice(2)}">app</a>`);
});
await once(dashboard.listen(0, "127.0.0.1"), "listening");
const browser = await launch([
  "--no-proxy-server",
  "--ignore-certificate-errors",
  `--host-resolver-rules=${rules.join(",")}`,
]);

const page = await browser.newPage();
const table = {};
for (const [index, url] of urls.entries()) {
  table[addresses[index]] = await visit(url).catch((error) => ({
    error: error.message,
  }));
}
console.log(JSON.stringify(table));
await browser.close();
dashboard.close();

async function visit(url) {
  await page.goto(url);
  await page.evaluate(async () => {
    await navigator.serviceWorker.register("/worker.js");
    await navigator.serviceWorker.ready;
  });

  await page.goto(`http://127.0.0.1:${dashboard.address().port}/?${url}`);
  const cors = await page.evaluate(post, url);
  const socket = await page.evaluate(echo, url.replace("http", "ws"));
  const [link] = await Promise.all([page.waitForNavigation(), page.click("a")]);
  const reload = await page.reload();

  return { cors, socket, link: describe(link), reload: describe(reload) };
}

function describe(response) {
  return response.fromServiceWorker()
    ? `${response.status()} from the worker`
    : "no worker";
}

function post(url) {
  return fetch(url, { method: "POST", body: "text" }).then(
    (response) => `${response.status}`,
    String,
  );
}

function echo(url) {
  return new Promise((resolve) => {
    const socket = new WebSocket(url);
    socket.onopen = () => socket.send("ping");
    socket.onmessage = ({ data }) => resolve(`101 ${data}`);
    socket.onclose = () => resolve("closed");
  });
}
