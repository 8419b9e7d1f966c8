// Opens services on one computer, each by the address that the panel shows there; with the argument
// `start`, starts them first, by the form: node services.mjs PANEL SERVICES [start]

import assert from "node:assert/strict";

import { launch, open } from "./browser.mjs";
import { go } from "./harness.mjs";

/** For a container on a busy machine. */
const TIMEOUT_MS = 90_000;

const [panel, services, role] = process.argv.slice(2);
const browser = await launch();
try {
  const { page } = await open(browser, panel);
  page.context().setDefaultTimeout(TIMEOUT_MS);
  const all = JSON.parse(services);
  if (role === "start") for (const service of all) await start(page, service);
  for (const service of all) await visit(page, service);
} finally {
  await browser.close();
}

/** Fills in the form; `fields` are texts by their labels. */
async function start(page, { name, template, protocol, fields }) {
  await go(page, "#/agents");
  await page.getByRole("button", { name: "Start an agent" }).first().click();
  const form = page.getByRole("dialog", { name: "Start an agent" });
  await form.getByText(template, { exact: true }).click();
  if (protocol !== undefined)
    await form.getByLabel("Protocol").selectOption({ label: protocol });
  for (const [label, text] of Object.entries({ Name: name, ...fields }))
    await form.getByLabel(label, { exact: true }).fill(text);
  await form.getByRole("button", { name: `Start ${name}` }).click();
  await form.waitFor({ state: "detached" });
}

/** Opens a web service. For other services, the panel shows only the address. */
async function visit(page, { name, address, shows }) {
  await go(page, `#/agents/${name}`);
  await page.locator("main .state", { hasText: "Running" }).waitFor();
  if (address !== undefined) {
    await page.locator("main .address", { hasText: address }).waitFor();
    return;
  }
  const opened = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "Open", exact: true }).click();
  const tab = await opened;
  await tab.getByText(shows).first().waitFor();
  assert.deepEqual(await tab.evaluate(stolen, new URL(panel).origin), {
    opener: null,
    cookie: "",
    stored: 0,
    answer: null,
  });
  await tab.close();
}

/** Runs in the page of a service: returns all that it can read of the panel. */
async function stolen(origin) {
  const asked = fetch(`${origin}/api/command/status.get`, { method: "POST" });
  return {
    opener: window.opener,
    cookie: document.cookie,
    stored: localStorage.length + sessionStorage.length,
    answer: await asked.then(
      (answer) => answer.text(),
      () => null,
    ),
  };
}
