// Tests on a real node that the results of jobs and backups reach their user.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { fill, press } from "../support/forms.mjs";
import { setUpPanel } from "../support/harness.mjs";

const { real } = setUpPanel();

test("job without a folder for results offers its files, and runs again", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/jobs?do=run");
    await fill(page, "Command", "seq 3 > sorted.txt");
    await press(page, "Start");

    await page.getByText("Files that the job wrote").waitFor();
    await page.getByRole("button", { name: "Download…" }).waitFor();
    await press(page, "Run again");

    const readSuccesses = async () =>
      (await node.call("map.list", {})).map(({ succeeded }) => succeeded);
    await expect.poll(readSuccesses).toEqual([1, 1]);
  });
});

test("schedule backs up the data of agents, and Run now reports its end", async (t) => {
  const disk = mkdtempSync(join(tmpdir(), "covey-backup-"));
  t.after(() => rmSync(disk, { recursive: true }));

  await real({}, async ({ page, node, go }) => {
    const script = "echo milk > todo.txt; exec sleep 900";
    await node.covey("start", "notes", "--keep-data", "--", "sh", "-c", script);
    await go("#/jobs?do=schedule");
    await page.getByText("Back up agents").click();
    await fill(page, "Save backups in", disk);
    await press(page, "Save");
    await page.getByRole("button", { name: "Run now" }).click();

    await expect(page.getByRole("list", { name: "Notices" })).toContainText(
      "backup-agents has finished",
    );
    const file = join(disk, "notes/latest/files/todo.txt");
    assert.equal(readFileSync(file, "utf8"), "milk\n");
  });
});
