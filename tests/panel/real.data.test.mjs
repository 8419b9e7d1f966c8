// Tests data on real nodes through the panel: a folder is imported, the snapshots move to another
// disk, a deleted file is restored the next day, and a downloaded snapshot replaces the files.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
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
import { test } from "node:test";

import { go, setUpPanel } from "./support/harness.mjs";
import { waitUntil } from "./support/seed.mjs";

const home = mkdtempSync(join(tmpdir(), "covey-data-"));
const resolvePath = (path) => join(home, path);
const FAKE_CLOCK = {
  LD_PRELOAD: `${resolvePath("early_clock.so")} /usr/$LIB/faketime/libfaketimeMT.so.1`,
  FAKETIME_TIMESTAMP_FILE: resolvePath("clock"),
  FAKETIME_DONT_FAKE_MONOTONIC: "1",
  FAKETIME_NO_CACHE: "1",
  NO_FAKE_STAT: "1",
};

const { real } = setUpPanel();

test("deleted file comes back the next day", async (t) => {
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const source = join(import.meta.dirname, "../cluster/src/early_clock.c");
  execFileSync("cc", [
    "-shared",
    "-fPIC",
    source,
    "-o",
    resolvePath("early_clock.so"),
  ]);
  setClock("+0");

  mkdirSync(resolvePath("my-notes"));
  writeFileSync(resolvePath("my-notes/todo.txt"), "milk");
  writeFileSync(resolvePath("my-notes/diary.txt"), "Monday");

  await real({ env: FAKE_CLOCK }, async ({ page }) => {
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
    mkdirSync(resolvePath("disk"));
    await go(page, "#/settings?tab=data");
    await page.getByRole("button", { name: "Choose another disk…" }).click();
    await submit(page, "Move the snapshots", "disk");
    await page.getByText(/keeps its snapshots in .*disk\/covey-/).waitFor();

    await go(page, "#/agents/notes");
    await page.getByRole("button", { name: "Get back a file…" }).click();
    await page.getByText("open a snapshot from before that happened").waitFor();
    await page.locator("[data-status=earlier]").first().waitFor();
    setClock("+24h");
    await page.getByRole("button", { name: "Find a deleted file…" }).click();
    await page
      .getByRole("listitem")
      .filter({ hasText: /todo\.txt\s+last in the snapshot/ })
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
    await page.getByRole("button", { name: "Replace from a folder…" }).click();
    await submit(page, "Replace the files", "old-notes");
    await waitForFile("diary.txt", "Monday");
  });
});

/** Waits until the folder of the running program has a file with this text. */
function waitForFile(file, text) {
  const hasText = () =>
    readFileSync(resolvePath(`live/${file}`), "utf8") === text;
  return waitUntil(`${file} reads ${text}`, hasText);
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
