// Tests the quorum, its recovery, and the roles of coordination on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

/** Returns the table row that contains `text`. */
const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

/** Replies as a node that has lost the majority. */
function loseQuorum(node) {
  const minority = SCENES.minority();
  for (const command of ["coordination.get", "coordination.recovery"])
    node.stub(command, minority.replyTo(command));
}

test("coordination shows the voters, and reports a lost quorum at once", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const { variables } = node.replyTo("coordination.get");
    variables.find(({ name }) => name === "note").writes = 2;
    for (const { leases } of node.replyTo("coordination.get").locks)
      leases[0].token = 1_131;
    await go("#/settings?tab=developer");
    const status = page.getByRole("status").first();
    await status.getByText("Consensus: healthy").waitFor();
    const readRoles = () =>
      page
        .locator("[data-status]")
        .evaluateAll((rows) =>
          rows.map((row) => row.dataset.status).toSorted(),
        );
    await expect
      .poll(readRoles)
      .toEqual(["leader", "learner", "learner", "learner", "voter", "voter"]);
    await page.getByText("operator on brisk-heron").waitFor();

    await rowOf(page, "visits").getByText("Merged").waitFor();
    await rowOf(page, "note").getByText("Merged: keep all, 2 values").waitFor();
    await rowOf(page, "scratch").getByText("This computer").waitFor();

    await rowOf(page, "nightly-backup")
      .getByRole("button", { name: "Revoke…" })
      .click();
    await page.getByText("token 1,131 is rejected").waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Depose…" }).click();
    await page.getByText("term 1,131 is rejected").waitFor();
    await page.keyboard.press("Escape");

    loseQuorum(node);

    await status.getByText("No quorum").waitFor();
    await status.getByText("1 of the 2 voters").waitFor();
  });
});

test("survivor of two computers is not offered a recovery at first", async () => {
  await replay("minority", {}, async ({ page, node }) => {
    const [{ consequences }] = node.row("status").problems;
    const survivor = {
      ...consequences.find(({ kind }) => kind === "no_quorum"),
      severity: "notice",
      text: "Jobs and schedules continue on this computer",
    };
    node.patch("status", "status", { problems: [survivor] });

    await page
      .getByRole("region", { name: "Health" })
      .getByText("Jobs and schedules continue on this computer")
      .waitFor();
    const recoverButton = page.getByRole("button", { name: "Force recovery…" });
    await expect(recoverButton).toHaveCount(0);
  });
});

test("forced recovery lists its losses, and requires the name of the cluster", async () => {
  await replay("minority", {}, async ({ page, node, go }) => {
    const { cluster_name: name } = node.row("status");
    node.replyTo("coordination.recovery").unconfirmed = 1;
    node.stub("coordination.recover", () => {
      node.stub("coordination.get", SCENES.three().replyTo("coordination.get"));
      return { revision: 1 };
    });
    const problem = page.getByText(
      "Too few computers are reachable: the cluster needs 2 and has 1",
    );
    await page.getByRole("button", { name: /Show \d+ details/ }).click();
    await problem.waitFor();
    await expect(problem, "Home lists it once").toHaveCount(1);
    await go("#/settings?tab=developer");
    const recoveryCard = page.getByRole("region", { name: "Forced recovery" });
    await recoveryCard
      .getByText(
        /Lost: changes that (brisk-heron, calm-lynx|calm-lynx, brisk-heron) acknowledged while this computer was offline\./,
      )
      .waitFor();
    await recoveryCard.getByText("1 of them unconfirmed").waitFor();
    await recoveryCard.getByRole("button", { name: "Force recovery…" }).click();
    const recoverButton = page.getByRole("button", {
      name: "Force recovery",
      exact: true,
    });
    await recoverButton.click();
    assert.deepEqual(
      node.requestsOf("coordination.recover"),
      [],
      "a click alone must not recover it",
    );
    await page.getByLabel(`Type ${name} to confirm`).fill(name);
    await recoverButton.click();
    await page.getByText("Cluster recovered from this computer").waitFor();
    await page
      .getByRole("status")
      .first()
      .getByText("Consensus: healthy")
      .waitFor();
  });
});

test("worker and observer see no button that they may not press", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const findButtons = (name) =>
      page.getByRole("main").getByRole("button", { name });
    const setRole = (role) => {
      node.patch("nodes", nodeId(0), { role });
      node.patch("status", "status", { role });
    };
    await go("#/settings?tab=developer");
    await findButtons("Depose…").waitFor();

    setRole("worker");
    await findButtons("Depose…").waitFor({ state: "detached" });
    for (const name of ["Revoke…", "Break…", "Reopen…"])
      await expect(findButtons(name), name).toHaveCount(0);
    await expect(findButtons("Add to visits")).toHaveCount(1);

    setRole("observer");
    await findButtons("Add to visits").waitFor({ state: "detached" });
    await expect(findButtons("Create variable…")).toHaveCount(0);
    await findButtons("Open mode").click();
    await page.getByRole("dialog").getByLabel("Value").waitFor();
    await expect(page.getByRole("button", { name: "Save" })).toHaveCount(0);
    loseQuorum(node);
    await page.keyboard.press("Escape");
    await page.getByText("An admin can do this").waitFor();
  });
});
