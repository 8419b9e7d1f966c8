// Tests locks, barriers, counters and variables on a real node, and quorum and roles on recordings.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { setUpPanel } from "./support/harness.mjs";
import { seedCoordination } from "./support/seed.mjs";

const { real, replay } = setUpPanel({ nodes: 1, seed: seedCoordination });

/** Returns the table row that contains `text`. */
const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

/** Replies as a node that has lost the majority. */
function loseQuorum(node) {
  const minority = SCENES.minority();
  for (const command of ["coordination.get", "coordination.recovery"])
    node.stub(command, minority.replyTo(command));
}

test("lock is revoked after a confirmation, and passes to the next waiter", async () => {
  await real({}, async ({ page, go }) => {
    await go("#/settings?tab=developer");
    const lock = rowOf(page, "nightly-backup");
    await lock.getByText("operator on amber-otter").waitFor();
    await lock.getByRole("button", { name: "Revoke…" }).click();
    await page
      .getByText(
        /token [\d,]+ is rejected\. It learns this with its next request; unfenced work continues\. Next: waiter on amber-otter\./,
      )
      .waitFor();
    await page.getByRole("button", { name: "Revoke", exact: true }).click();

    await lock.getByText("waiter on amber-otter").waitFor();
    await page
      .getByText("nightly-backup revoked from operator on amber-otter")
      .waitFor();
  });
});

test("leader is deposed, and a barrier is broken for its waiters", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await rowOf(page, "scheduler")
      .getByRole("button", { name: "Depose…" })
      .click();
    await page.getByText(/term [\d,]+ is rejected/).waitFor();
    await page.getByRole("button", { name: "Depose", exact: true }).click();
    await page.getByText("No elected leaders.").waitFor();

    await page.getByRole("button", { name: "Break…" }).click();
    await page.getByText("1 party waits for 2 more").waitFor();
    await page.getByRole("button", { name: "Break phase-two" }).click();
    await rowOf(page, "phase-two")
      .getByText("Broken by operator on amber-otter")
      .waitFor();
    const { barriers } = await node.call("coordination.get");
    assert.deepEqual(barriers[0].arrived, []);
  });
});

test("counter is added to, and only a counter of the Raft group can be removed", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Add to visits" }).click();
    const dialog = page.getByRole("dialog", { name: "Add to visits" });
    await dialog.getByLabel("Add").fill("half");
    await dialog.getByText("Enter a whole number").waitFor();
    await dialog.getByLabel("Add").fill("-4");
    await dialog.getByRole("button", { name: "Add to visits" }).click();
    await page.getByText("visits is now -7").waitFor();

    const removeButton = rowOf(page, "visits").getByRole("button", {
      name: "Remove…",
    });
    assert.equal(await removeButton.getAttribute("aria-disabled"), "true");
    await rowOf(page, "builds")
      .getByRole("button", { name: "Remove…" })
      .click();
    await page.getByText("Its value, 9223372036854775807").waitFor();
    await page.getByRole("button", { name: "Remove builds" }).click();
    await rowOf(page, "builds").waitFor({ state: "detached" });
    const { counters } = await node.call("coordination.get");
    assert.deepEqual(
      counters.map(({ name }) => name),
      ["visits"],
    );
  });
});

test("variable is created with a rule, written, and removed", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Create variable…" }).click();
    await page.getByLabel("Name", { exact: true }).fill("level");
    await page.getByLabel("Value").fill("3");
    await page.getByLabel("Type").selectOption("integer");
    await page.getByLabel("Range").fill("9");
    const createButton = page.getByRole("button", {
      name: "Create variable",
      exact: true,
    });
    assert.equal(
      await createButton.getAttribute("title"),
      "Enter the allowed values.",
    );
    await page.getByLabel("Range").fill("1..9");
    await createButton.click();
    await page.getByText("level created").waitFor();
    const { found: variable } = await node.call("variable.get", {
      variable: "level",
    });
    assert.deepEqual(variable.terms.rule, { integer: { min: 1, max: 9 } });

    await page.getByRole("button", { name: "Open level" }).click();
    await page.getByText("Whole number from 1 to 9.").waitFor();
    await page.getByLabel("Value").fill("4");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("level saved").waitFor();
    await page.getByText("History", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Remove…" }).last().click();
    await page.getByRole("button", { name: "Remove level" }).click();
    await page.getByRole("button", { name: "Open level" }).waitFor({
      state: "detached",
    });
  });
});

test("coordination shows the voters, and reports a lost quorum at once", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const { variables } = node.replyTo("coordination.get");
    variables.find(({ name }) => name === "note").writes = 2;
    await go("#/settings?tab=developer");
    const status = page.getByRole("status").first();
    await status.getByText("Consensus: healthy").waitFor();
    const roles = await page
      .locator("[data-status]")
      .evaluateAll((rows) => rows.map((findRow) => findRow.dataset.status));
    assert.deepEqual(roles.toSorted(), [
      ...["leader", "learner", "learner", "learner"],
      ...["voter", "voter"],
    ]);
    await page.getByText("operator on brisk-heron").waitFor();
    const findRow = (name) => page.getByRole("row").filter({ hasText: name });
    await findRow("visits").getByText("Merged").waitFor();
    await findRow("note").getByText("Merged: keep all, 2 values").waitFor();
    await findRow("scratch").getByText("This computer").waitFor();

    loseQuorum(node);

    await status.getByText("No quorum").waitFor();
    await status.getByText("1 of the 2 voters").waitFor();
  });
});

test("confirmations group the digits of a token and a term", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    for (const { leases } of node.replyTo("coordination.get").locks)
      leases[0].token = 1_131;
    await go("#/settings?tab=developer");
    await rowOf(page, "nightly-backup")
      .getByRole("button", { name: "Revoke…" })
      .click();
    await page.getByText("token 1,131 is rejected").waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Depose…" }).click();
    await page.getByText("term 1,131 is rejected").waitFor();
  });
});

test("survivor of two computers is not offered a recovery at first", async () => {
  await replay("minority", {}, async ({ page, node }) => {
    const { problems } = node.row("status");
    const survivor = {
      ...problems.find(({ kind }) => kind === "no_quorum"),
      severity: "notice",
      text: "Jobs and schedules continue on this computer",
    };
    node.patch("status", "status", { problems: [survivor] });

    await page
      .getByRole("region", { name: "Health" })
      .getByText("Jobs and schedules continue on this computer")
      .waitFor();
    const recoverButton = page.getByRole("button", { name: "Force recovery…" });
    assert.equal(await recoverButton.count(), 0);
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
      "Too few computers are reachable: 1 of 2 needed",
    );
    await problem.waitFor();
    assert.equal(await problem.count(), 1, "Home lists it once");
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
      assert.equal(await findButtons(name).count(), 0, name);
    assert.equal(await findButtons("Add to visits").count(), 1);

    setRole("observer");
    await findButtons("Add to visits").waitFor({ state: "detached" });
    assert.equal(await findButtons("Create variable…").count(), 0);
    await findButtons("Open mode").click();
    await page.getByRole("dialog").getByLabel("Value").waitFor();
    assert.equal(await page.getByRole("button", { name: "Save" }).count(), 0);
    loseQuorum(node);
    await page.keyboard.press("Escape");
    await page.getByText("An admin can do this").waitFor();
  });
});
