// Tests the page Backup in the states that a real node reaches only with other servers or by bad
// luck. `real.backup.test.mjs` tests the way from the set-up to a restore.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "./support/expect.mjs";
import { fill, press } from "./support/forms.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";
import { checkPage } from "./support/pages.mjs";

const { replay } = setUpPanel();

const PHONE = { size: "phone", theme: "dark" };
const PHOTOS = { agent: "site", source: "/mnt/photos" };
const TARGET = {
  repository: "s3:s3.example.org/family",
  access_key_id: "0031a2b3c4d5e6f0000000001",
  secret_access_key: "example".repeat(6),
};
const SHEET = {
  cluster: "Household",
  created: Date.now(),
  repository: TARGET.repository,
  password: "abcd-efgh-ijkm-npqr-stuv-wxyz",
  fields: [
    { label: "Repository", value: TARGET.repository },
    { label: "Access key ID", value: TARGET.access_key_id },
    { label: "Secret access key", value: TARGET.secret_access_key },
  ],
  code: `covey1-${"Ab3_".repeat(70)}`,
  // A target with an SSH key has this many lines.
  restic_commands: Array(15).fill("restic snapshots"),
  warnings: [],
};

test("set-up keeps its input after a refusal, and ends in a sheet of one page", async () => {
  await replay(
    "three",
    { ...PHONE, expected: /Failed to load/u },
    async ({ page, node, go }) => {
      node.replyTo("backup.status").mount_choices = [PHOTOS];
      node.reject("backup.setup", {
        code: "backup_rejected",
        why: "The bucket is missing.",
      });
      await page.reload();
      await go("#/backup?do=setup");

      await page.getByText("S3", { exact: true }).click();
      await fill(page, "Endpoint", "s3.example.org");
      await fill(page, "Bucket", "family");
      await fill(page, "Access key ID", TARGET.access_key_id);
      await fill(page, "Secret access key", TARGET.secret_access_key);
      await page.getByLabel(PHOTOS.source).check();
      await page.keyboard.press("Enter");
      await page.getByText("The bucket is missing.").waitFor();
      await expectAccessible(page);

      node.stub("backup.setup", SHEET);
      await press(page, "Start backing up");
      await page.getByRole("dialog", { name: "Recovery sheet" }).waitFor();
      await expectAccessible(page);
      const { target, options } = node.requestsOf("backup.setup").at(-1);
      assert.deepEqual([target, options.mounts], [TARGET, [PHOTOS]]);

      await page.emulateMedia({ media: "print" });
      await expect(page.getByRole("button")).toHaveCount(0);
      await expect(
        page.getByText(SHEET.password).filter({ visible: true }),
      ).toHaveCount(1);
      const pdf = await page.pdf({
        format: "Letter",
        margin: { top: "1cm", bottom: "1cm" },
      });
      assert.equal(String(pdf).match(/\/Type \/Page\b/gu).length, 1);
    },
  );
});

test("fields typed from paper open a backup, and an incomplete restore says so", async () => {
  await replay("alone", PHONE, async ({ page, node }) => {
    node.stub("backup.open", {
      backup: "b",
      location: TARGET.repository,
      runs: [],
    });
    await press(page, "Restore from a backup");
    await page.getByText("Type from paper").click();
    for (const { label, value } of SHEET.fields) await fill(page, label, value);
    await fill(page, "Password", SHEET.password);
    await expectAccessible(page);
    await page.keyboard.press("Enter");

    await page.getByText("There is no backup in").waitFor();
    assert.deepEqual(node.requestsOf("backup.open"), [
      { target: TARGET, password: SHEET.password },
    ]);
    await page.keyboard.press("Escape");

    node.stub("backup.restore_status", {
      transfer: { id: 1, is_finished: true, errors: ["The disk is full."] },
      pending: {
        time: Date.now(),
        agents: ["wiki"],
        missing: ["photos"],
        is_whole_cluster: true,
      },
    });
    node.stub("backup.discard", {
      agents: ["wiki"],
      notes: ["Its files stay in /srv/wiki."],
    });
    await page.getByText("The disk is full.").waitFor();
    await page.getByText("Not restored: photos").waitFor();
    await press(page, "Discard…");
    await press(page, "Discard the restore");
    await page.getByText("Its files stay in /srv/wiki.").waitFor();
    await checkPage(page, "#/backup", PHONE);
  });
});

test("edit sends only options, and a member without rights sees the state", async () => {
  await replay("three", PHONE, async ({ page, node, go }) => {
    const status = node.replyTo("backup.status");
    const taken = Date.now() - 3 * 86_400_000;
    Object.assign(status, {
      repository: TARGET.repository,
      last_complete: taken,
      agents: [
        {
          name: "site",
          taken,
          bytes: 5e9,
          error: "its computer is off",
          left_out: ["/mnt/films"],
        },
      ],
    });
    const { zone, retention } = status.options;
    node.stub("backup.edit");

    await go("#/backup");
    await press(page, "Edit…");
    await fill(page, "Every day at", "04:30");
    await press(page, "Save");
    await expect
      .poll(() => node.requestsOf("backup.edit"))
      .toEqual([{ options: { zone, retention, time: "04:30" } }]);

    node.patch("status", "status", { role: "worker" });
    await page.getByText("open Covey on amber-otter").waitFor();
    await expect(
      page.getByRole("button", { name: "Recovery sheet" }),
    ).toBeDisabled();
    await expect(page.getByRole("listitem", { name: "site" })).toContainText(
      /Backed up 3 d ago.*Its computer is off.*Left out: \/mnt\/films/su,
    );
    await checkPage(page, "#/backup", PHONE);
  });
});
