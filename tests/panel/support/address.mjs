// `node address.mjs INPUTS` goes through the page for the address and the domain, on the first of the
// admins a and b. It prints each step that happens outside the panel, and waits for a line of input.

import assert from "node:assert/strict";
import { createInterface } from "node:readline";

import { launch, open } from "./browser.mjs";
import { expect } from "./expect.mjs";
import { expectAccessible, go } from "./harness.mjs";
import { checkPage, STYLES } from "./pages.mjs";

const PAGE = "#/settings?tab=address";

const { panel, ip, domain, server, root, secret, wrongSecret } = JSON.parse(
  process.argv[2],
);
const input = createInterface({ input: process.stdin });
const replies = input[Symbol.asyncIterator]();

const browser = await launch();
const { page, faults } = await open(browser, panel);
const dialog = page.getByRole("dialog");
const findCard = (name) => page.getByRole("region", { name });
const press = (part, name) => part.getByRole("button", { name }).click();
const fill = (label, text) =>
  dialog.getByLabel(label, { exact: true }).fill(text);

try {
  await chooseAddress();
  await allowComputers();
  await addDomain();
  await createRecord();
  await openToInternet();
  await showPairingCode();
  await removeEverything();

  // The browser logs the refusal of the router's address.
  assert.deepEqual(
    faults.filter((fault) => !/status of 4\d\d/.test(fault)),
    [],
  );
} catch (error) {
  console.error(await page.locator("body").ariaSnapshot());
  throw error;
} finally {
  await browser.close();
  process.stdin.destroy();
}

async function doOutside(step) {
  console.log(step);
  assert.equal((await replies.next()).value, "done");
}

async function chooseAddress() {
  await go(page, "#/agents/photos");
  await page.getByRole("link", { name: "Use a fixed IP address" }).click();
  await press(page, "Choose an address");

  const router = await dialog.getByRole("link").innerText();
  await fill("IP address", router);
  await press(dialog, "Use this address");
  await expect(dialog.getByRole("alert")).toContainText(
    "in use by your router",
  );
  await expectAccessible(page);

  await fill("IP address", ip);
  await press(dialog, "Use this address");
  await expect(dialog).toBeHidden();
}

async function allowComputers() {
  const card = findCard("2. Computers");
  const commands = card.getByText(`allow ${ip} --user nobody`);
  await expect(commands).toHaveCount(2);
  await checkPage(page, PAGE, STYLES[1]);

  await doOutside("allow a");
  await expect(card).toContainText("a holds the address");
  await expect(card).toContainText("No other computer can take over");

  await doOutside("allow b");
  await expect(card).toContainText("b can take over");
  await expect(commands).toHaveCount(0);
}

async function addDomain() {
  const card = findCard("3. Domain");
  const provider = dialog.getByLabel("DNS provider");
  await press(card, "Add your domain");
  await expect(dialog).toContainText("terms of Let's Encrypt");
  await fill("Domain", domain);

  await provider.selectOption({ label: "Porkbun (untested)" });
  await fill("API secret", "for another provider");
  await provider.selectOption("rfc2136");
  await expect(dialog.getByLabel("TSIG secret")).toHaveValue("");

  await fill("Server (IP or IP:PORT)", server);
  await fill("TSIG key name", "covey");
  await dialog.getByText("Use another certificate authority").click();
  await fill("ACME directory URL", `https://${server}:14000/dir`);
  await expectAccessible(page);
  await requestCertificate(wrongSecret);
  await expect(card).toContainText(/request failed.*DNS provider/);

  await press(card, "Change");
  await requestCertificate(secret);
  await expect(card).toContainText(`*.${domain} is valid until`);
}

async function requestCertificate(token) {
  await fill("Root certificate", root);
  await fill("TSIG secret", token);
  await expectNoTrace(token);

  await press(dialog, "Get the certificate");
  await expect(dialog).toBeHidden();
  await expectNoTrace(token);
}

async function expectNoTrace(token) {
  const state = await page.evaluate(() =>
    JSON.stringify([
      decodeURIComponent(location.href),
      localStorage,
      sessionStorage,
      document.body.innerHTML,
    ]),
  );
  assert.ok(!state.includes(token), "the page shows or stores the secret");
}

async function createRecord() {
  const card = findCard("4. DNS record");
  await expect(card).toContainText("create an A record");
  await expect(card.getByRole("definition")).toHaveText([
    "A",
    `*.${domain}`,
    ip,
  ]);
  await checkPage(page, PAGE, STYLES[1]);

  await doOutside("create the record");
  await press(card, "Check again");
  await expect(card).toContainText(`points to ${ip} in this network`);
  await doOutside("visit photos");
  await checkPage(page, PAGE, STYLES[0]);
}

async function openToInternet() {
  const toggle = findCard("Services").getByRole("switch");
  await toggle.click();
  await expect(dialog).toContainText("Covey asks for no password");
  await expect(toggle).not.toBeChecked();
  await press(dialog, "Open to the internet");
  await expect(toggle).toBeChecked();

  await go(page, "#/agents/photos");
  const address = page.locator("main .address");
  await expect(address.getByRole("link")).toHaveAttribute(
    "href",
    `https://photos.${domain}`,
  );
  await expect(address).toContainText("Open to the internet");

  await go(page, PAGE);
  await toggle.click();
  await expect(toggle).not.toBeChecked();
}

async function showPairingCode() {
  await page
    .getByRole("link", { name: "Open this panel on your phone" })
    .click();
  await press(page, "Pair a device");
  await press(dialog, "Show the code");
  await expect(dialog).toContainText("Scan the code");
  await expect(dialog).not.toContainText("install the certificate");
}

async function removeEverything() {
  await go(page, PAGE);
  await press(findCard("3. Domain"), "Remove…");
  await press(page, "Remove the domain");
  await expect(findCard("3. Domain")).toContainText("Add your domain");

  await press(findCard("1. Address"), "Remove…");
  await press(page, "Remove the address");
  await expect(findCard("1. Address")).toContainText("Choose an address");
}
