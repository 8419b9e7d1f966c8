// `node services.mjs PANEL SERVICES [start]` opens each service by the address that the panel
// shows. With `start`, it first starts the services through the form.

import assert from "node:assert/strict";

import { launch, open } from "./browser.mjs";
import { dropText } from "./drop.mjs";
import { go } from "./harness.mjs";

/** This timeout leaves room for a container on a busy machine. */
const TIMEOUT_MS = 90_000;

const [panel, services, role] = process.argv.slice(2);
const browser = await launch();
try {
  const { page } = await open(browser, panel);
  page.context().setDefaultTimeout(TIMEOUT_MS);
  const serviceList = JSON.parse(services);
  if (role === "start")
    for (const service of serviceList)
      await (service.compose ? importCompose : start)(page, service);
  for (const service of serviceList) await visit(page, service);
} finally {
  await browser.close();
}

/** Fills in the form. `fields` maps labels to texts. */
async function start(page, { name, template, protocol, fields }) {
  await go(page, "#/agents");
  await page.getByRole("button", { name: "Start an agent" }).first().click();
  const form = page.getByRole("dialog");
  await form.getByText(template, { exact: true }).click();
  if (template === "Web service")
    await form.getByRole("button", { name: "Show all settings" }).click();
  if (protocol !== undefined)
    await form.getByLabel("Protocol").selectOption({ label: protocol });
  for (const [label, text] of Object.entries({ Name: name, ...fields }))
    await form.getByLabel(label, { exact: true }).fill(text);
  await form.getByRole("button", { name: `Start ${name}` }).click();
  await form.waitFor({ state: "detached" });
}

/** Drops a compose file, and starts its one service. */
async function importCompose(page, { name, compose }) {
  await dropText(page, "compose.yaml", compose);
  await page.getByRole("textbox", { name: "Name", exact: true }).fill(name);
  await page.getByRole("button", { name: "Show plan" }).click();
  await page.getByRole("button", { name: `Start ${name}` }).click();
  await page.getByText(`${name} has started.`).waitFor();
  await page.getByRole("button", { name: "Done" }).click();
}

/** Opens a web service. For other services, the panel shows only the address. */
async function visit(page, { name, address, shows: expectedText }) {
  await go(page, `#/agents/${name}`);
  await page.locator("main .state", { hasText: "Running" }).waitFor();
  if (address !== undefined) {
    await page.locator("main .address", { hasText: address }).waitFor();
    return;
  }
  const newTab = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "Open", exact: true }).click();
  const tab = await newTab;
  await tab.getByText(expectedText).first().waitFor();
  assert.deepEqual(await tab.evaluate(probePanel, new URL(panel).origin), {
    opener: null,
    cookie: "",
    stored: 0,
    answer: null,
  });
  await tab.close();
}

/** Runs in the page of a service: returns all that it can read of the panel. */
async function probePanel(origin) {
  const request = fetch(`${origin}/api/command/status.get`, { method: "POST" });
  return {
    opener: window.opener,
    cookie: document.cookie,
    stored: localStorage.length + sessionStorage.length,
    answer: await request.then(
      (response) => response.text(),
      () => null,
    ),
  };
}
