// Tests through the panel that files come back: those that a program without a data folder wrote,
// and those from before an update.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { setUpPanel } from "../support/harness.mjs";
import { waitUntil } from "../support/seed.mjs";

const { real } = setUpPanel();

test("leftover files are downloaded, and then deleted", () =>
  real({}, async ({ page, go, node, cluster }) => {
    const folder = join(cluster.home, "download");
    await startScript(node, cluster, "echo Ada > notes");
    await waitForNotes(cluster, "Ada\n");
    await node.covey("stop", "app");

    await go("#/agents/app");
    await page.getByRole("button", { name: "Download…" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Folder on").fill(folder);
    await dialog.getByRole("button", { name: "Download", exact: true }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal(readFileSync(join(folder, "notes"), "utf8"), "Ada\n");

    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete for good" }).click();
    await page
      .getByRole("heading", { name: "Leftover files" })
      .waitFor({ state: "detached" });
  }));

test("rollback with data undoes the migration of an update", () =>
  real({}, async ({ page, go, node, cluster }) => {
    const create = "test -e notes || echo old > notes";
    await startScript(node, cluster, create, "--keep-data");
    await waitForNotes(cluster, "old\n");
    const migrate = "echo migrated > notes";
    await startScript(node, cluster, migrate, "--keep-data", "--replace");
    await waitForNotes(cluster, "migrated\n");

    await go("#/agents/app?tab=versions");
    await page.getByRole("button", { name: "Roll back with data…" }).click();
    await page
      .getByRole("button", { name: "Roll back with data", exact: true })
      .click();

    await waitForNotes(cluster, "old\n");
    await go("#/agents/app?tab=data");
    await page.getByRole("button", { name: "Use this one…" }).waitFor();
  }));

/** Starts the agent `app`, which runs `script` and links its working folder as `live`. */
function startScript(node, cluster, script, ...options) {
  const command = `${script}; ln -sfn "$PWD" ${cluster.home}/live; exec sleep 900`;
  return node.covey("start", "app", ...options, "--", "sh", "-c", command);
}

function waitForNotes(cluster, text) {
  const path = join(cluster.home, "live/notes");
  return waitUntil(
    `the notes read ${text}`,
    () => readFileSync(path, "utf8") === text,
  );
}
