// Tests the backup through the panel: a computer is lost, and a new one continues from the
// recovery sheet alone.

import assert from "node:assert/strict";
import { once } from "node:events";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { fill, press } from "./support/forms.mjs";
import { setUpPanel } from "./support/harness.mjs";
import { waitUntil } from "./support/seed.mjs";

const SERVER =
  'cd "$COVEY_DATA"; exec python3 -m http.server "$PORT" --bind 127.0.0.1';

const home = mkdtempSync(join(tmpdir(), "covey-backup-"));
const resolvePath = (path) => join(home, path);

const { real } = setUpPanel();

test("recovery sheet brings a service back on a new computer, and later one file", async (t) => {
  t.after(() => rmSync(home, { recursive: true, force: true }));
  let sheet;

  await real({ seed: startNotes }, async ({ page }) => {
    sheet = await setUpBackup(page);
    await expectNoTraceOf(sheet, page);
  });
  // The disk has another path on the new computer.
  renameSync(resolvePath("disk"), resolvePath("moved"));

  await real({}, async ({ page, node }) => {
    await restoreEverything(page, sheet);
    await expectNoTraceOf(sheet, page);
    await page.reload();
    await press(page, "Confirm and start…");
    assert.notEqual(await readTodo(node), "milk");
    await press(page, "Start now");
    await expect.poll(() => readTodo(node)).toBe("milk");

    await openFiles(page);
    await press(page, "Download data/todo.txt");
    await fill(page, `Folder on ${node.name}`, resolvePath("saved"));
    await press(page, "Download");
    await page.getByText("Saved todo.txt in").waitFor();
    assert.equal(readFileSync(resolvePath("saved/todo.txt"), "utf8"), "milk");

    await openFiles(page);
    await node.covey(
      "exec",
      "notes",
      "--",
      "sh",
      "-c",
      'rm "$COVEY_DATA/todo.txt"',
    );
    await press(page, "Restore data/todo.txt…");
    await press(page, "Restore todo.txt");
    await page.getByText("Restored todo.txt as of").waitFor();
    await expect.poll(() => readTodo(node)).toBe("milk");
  });
});

async function startNotes(node) {
  const folder = resolvePath("notes");
  mkdirSync(folder);
  writeFileSync(join(folder, "todo.txt"), "milk");

  const options = ["--port", "0", "--keep-data", "--data-from", folder];
  await node.covey("start", "notes", ...options, "--", "sh", "-c", SERVER);
  await waitUntil(
    "notes answers",
    async () => (await readTodo(node)) === "milk",
  );
  rmSync(folder, { recursive: true });
}

/** Sets up the backup from Home, and waits for its end. Returns the text of the saved sheet. */
async function setUpBackup(page) {
  const checklist = page.getByRole("region", { name: "Checklist" });
  await checklist.getByRole("button", { name: "Backup: open" }).click();
  await press(checklist, "Set up a backup");
  await page.getByRole("textbox", { name: "Folder" }).fill(resolvePath("disk"));
  await press(page, "Start backing up");

  const [download] = await Promise.all([
    page.waitForEvent("download"),
    press(page, "Save as a file"),
  ]);
  await press(page, "Done");
  await page.getByText("saved and verified").waitFor();

  await page.getByRole("link", { name: "notes" }).click();
  await expect(page.getByRole("region", { name: "Backup" })).toContainText(
    "Backed up",
  );
  return readFileSync(await download.path(), "utf8");
}

async function restoreEverything(page, sheet) {
  await press(page, "Restore from a backup");
  await fill(page, "Recovery sheet or code", sheet);
  await page.getByText("The backup is in another folder now").click();
  await fill(page, "Folder with the backup", resolvePath("moved"));
  await press(page, "Open the backup");

  await press(page, "Restore everything…");
  await expect(
    page.getByRole("list", { name: "Gets access to" }),
  ).toContainText("http.server");
  await press(page, "Restore");
  await page.getByText("Restored 1 agent from").waitFor();
}

/** Opens the data of `notes` in the backup that the lost computer made. */
async function openFiles(page) {
  await press(page, "Browse and restore…");
  const dates = page.getByLabel("Backup of");
  await dates.selectOption(
    await dates.getByRole("option").last().getAttribute("value"),
  );
  await press(page, "Files…");
}

/** Asserts that the secrets of the sheet are not in the page, its address or its storage. */
async function expectNoTraceOf(sheet, page) {
  const [, password] = /^Password: (.+)$/mu.exec(sheet);
  const traces = await page.evaluate(() =>
    JSON.stringify([
      location.href,
      localStorage,
      sessionStorage,
      document.body.innerHTML,
    ]),
  );

  for (const secret of [password, "covey1-"])
    assert.ok(!traces.includes(secret));
}

async function readTodo(node) {
  const { hostname, port } = new URL(node.panel);
  const headers = { host: `notes.localhost:${port}` };
  const [response] = await once(
    get({ hostname, port, path: "/todo.txt", headers }),
    "response",
  );
  return text(response);
}
