// Tests data on real nodes through the panel: a folder is imported, a deleted file is restored the
// next day, a new cluster continues from an export, and an agent returns to an earlier version.

import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { launch, open } from "./support/browser.mjs";
import { Cluster } from "./support/cluster.mjs";
import { go } from "./support/harness.mjs";
import { findAgent } from "./support/seed.mjs";
import { until } from "./support/webdriver.mjs";

const TIMEOUT_MS = 60_000;
const home = mkdtempSync(join(tmpdir(), "covey-data-"));
const resolvePath = (path) => join(home, path);
const firstCluster = new Cluster({
  LD_PRELOAD: "/usr/$LIB/faketime/libfaketimeMT.so.1",
  FAKETIME_TIMESTAMP_FILE: resolvePath("clock"),
  FAKETIME_DONT_FAKE_MONOTONIC: "1",
  FAKETIME_NO_CACHE: "1",
  NO_FAKE_STAT: "1",
});
const secondCluster = new Cluster();
let browser;

before(async () => {
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await Promise.all([firstCluster.end(), secondCluster.end()]);
  rmSync(home, { recursive: true, force: true });
});

test("deleted file comes back the next day, and a new cluster continues from an export", async () => {
  setClock("+0");
  mkdirSync(resolvePath("my-notes"));
  writeFileSync(resolvePath("my-notes/todo.txt"), "milk");
  writeFileSync(resolvePath("my-notes/diary.txt"), "Monday");
  const studio = await firstCluster.start("studio");
  const { page, faults } = await open(browser, studio.panel);
  page.setDefaultTimeout(TIMEOUT_MS);

  await go(page, "#/agents");
  await page.getByRole("button", { name: "Start an agent" }).first().click();
  const form = page.getByRole("dialog");
  await form.getByText("Program", { exact: true }).click();
  await form.getByLabel("Name", { exact: true }).fill("notes");
  await form
    .getByLabel("Command")
    .fill(
      `sh -c 'ln -sfn "$COVEY_DATA" ${resolvePath("live")}; exec sleep 900'`,
    );
  await form.getByLabel("Keep the files").check();
  await form
    .getByLabel("Begin with the files of")
    .fill(resolvePath("my-notes"));
  await form.getByRole("button", { name: "Start notes" }).click();
  await form.waitFor({ state: "detached" });
  await waitForFile("todo.txt", "milk");

  rmSync(resolvePath("live/todo.txt"));
  writeFileSync(resolvePath("live/diary.txt"), "Monday, Tuesday");
  await go(page, "#/agents/notes");
  await page.getByRole("button", { name: "Get back a file…" }).click();
  await page.getByText("open a snapshot from before that happened").waitFor();
  await page.locator("[data-status=earlier]").first().waitFor();
  setClock("+24h");
  await page.getByLabel("Open the snapshot").last().click();
  await page
    .getByRole("row", { name: /todo\.txt/ })
    .getByRole("button", { name: "Restore…" })
    .click();
  await page.getByRole("button", { name: "Restore todo.txt" }).click();
  await waitForFile("todo.txt", "milk");
  await waitForFile("diary.txt", "Monday, Tuesday");

  await page.getByRole("cell", { name: "Newest restored" }).waitFor();
  await page.getByLabel("Open the snapshot").last().click();
  await page.getByRole("button", { name: "Download all…" }).click();
  await submit(page, "Download", "old-notes");
  assert.equal(
    readFileSync(resolvePath("old-notes/diary.txt"), "utf8"),
    "Monday",
  );
  await page.getByRole("button", { name: "Export…" }).click();
  await submit(page, "Export", "backup");
  await page.getByRole("button", { name: "Replace from a folder…" }).click();
  await submit(page, "Replace the files", "old-notes");
  await waitForFile("diary.txt", "Monday");
  assert.deepEqual(faults, []);

  await page.close();
  await firstCluster.end();
  const attic = await secondCluster.start("attic");
  const atticWindow = await open(browser, attic.panel);
  atticWindow.page.setDefaultTimeout(TIMEOUT_MS);
  await go(atticWindow.page, "#/agents");
  await atticWindow.page
    .getByRole("button", { name: "Import an export…" })
    .click();
  await submit(atticWindow.page, "Import", "backup");
  await waitForFile("todo.txt", "milk");
  await waitForFile("diary.txt", "Monday, Tuesday");
  assert.deepEqual(atticWindow.faults, []);
});

test("versions of an agent show their difference, and the first one comes back", async (t) => {
  const cluster = new Cluster();
  t.after(() => cluster.end());
  const cellar = await cluster.start("cellar");
  const script = `echo "$MODE" > ${resolvePath("mode")}; exec sleep 900`;
  const command = ["sh", "-c", script];
  await cellar.covey("start", "shop", "--env", "MODE=slow", "--", ...command);
  const runsIn = (mode) =>
    until(
      `shop runs in the mode ${mode}`,
      async () =>
        readFileSync(resolvePath("mode"), "utf8") === `${mode}\n` &&
        (await findAgent(cellar, "shop"))?.phase === "running",
      TIMEOUT_MS,
    );
  await runsIn("slow");
  await cellar.covey("agent", "set", "shop", "--env", "MODE=fast");
  await runsIn("fast");
  const { page, faults } = await open(browser, cellar.panel);
  page.setDefaultTimeout(TIMEOUT_MS);
  const version = (number) =>
    page.getByRole("listitem", { name: `Version ${number}` });

  await go(page, "#/agents/shop?tab=versions");
  await version(2).getByText("In use").waitFor();
  await version(2).getByText("runtime.env.MODE slow → fast").waitFor();
  await version(1).getByRole("button", { name: "Roll back…" }).click();
  await page.getByRole("button", { name: "Roll back", exact: true }).click();

  await version(3).getByText("runtime.env.MODE fast → slow").waitFor();
  await runsIn("slow");
  assert.deepEqual(faults, []);
  await page.close();
});

/** Waits until the folder of the running program has a file with this text. */
function waitForFile(file, text) {
  const hasText = () =>
    readFileSync(resolvePath(`live/${file}`), "utf8") === text;
  return until(`${file} reads ${text}`, hasText, TIMEOUT_MS);
}

/** Enters a folder in the open dialog, and waits until the action is done. */
async function submit(page, action, folder) {
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Folder on").fill(resolvePath(folder));
  await dialog.getByRole("button", { name: action, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

function setClock(offset) {
  writeFileSync(resolvePath("clock.new"), offset);
  renameSync(resolvePath("clock.new"), resolvePath("clock"));
}
