// Tests on a real node what people do with a backup after its first day.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { fill, press } from "../support/forms.mjs";
import { expectAccessible, setUpPanel } from "../support/harness.mjs";

const { real } = setUpPanel();

test("backup is checked, turned off, rehearsed, and turned on again", async (t) => {
  const disk = mkdtempSync(join(tmpdir(), "covey-backup-"));
  t.after(() => rmSync(disk, { recursive: true }));

  await real({ size: "phone" }, async ({ page, node, go }) => {
    const script = "echo milk > todo.txt; exec sleep 900";
    await node.covey("start", "notes", "--keep-data", "--", "sh", "-c", script);
    await node.covey("backup", "setup", disk);
    const { password } = await node.call("backup.sheet");

    await go("#/backup");
    await press(page, "Check…");
    await press(page, "Check everything");
    await page.getByText("no damage found").waitFor();
    await press(page, "Turn off…");
    await press(page, "Turn off backups");
    await page.getByText("Backups are turned off").waitFor();

    await node.call("agent.remove", { name: "notes" });
    await press(page, "Browse and restore…");
    await press(page, "Files…");
    await page.getByText("README.txt").waitFor();
    await expectAccessible(page);
    await press(page, "Back");
    await page.getByText("Delete its backups…").waitFor();
    await expectAccessible(page);

    await press(page, "Restore notes…");
    await page.getByText("Gets access to").waitFor();
    await expectAccessible(page);
    await press(page, "Restore");
    await press(page, "Discard…");
    await press(page, "Discard the restore");
    await expect.poll(() => node.call("agent.list")).toEqual([]);

    await press(page, "Turn on again…");
    await fill(page, "Every day at", "04:30");
    await press(page, "Start backing up");
    await expect(page.getByRole("dialog")).toContainText(password);
    await press(page, "Done");
    await page.getByText("Every day at 04:30").waitFor();
  });
});
