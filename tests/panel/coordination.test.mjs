// What an operator does to what is agreed on: take, break, add, write, remove, recover by force.

import assert from "node:assert/strict";
import { test } from "node:test";

import { noQuorum, survivor } from "./mock/problems.mjs";
import { panel } from "./support/harness.mjs";

const at = panel();

/** The row of a table of the page that has a cell with this text. */
const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

test("lock is taken from its holder after one more click, and the next in line has it", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/settings?tab=developer");
    const lock = rowOf(page, "nightly-backup");
    await lock.getByText("operator on brisk-heron").waitFor();
    await lock.getByRole("button", { name: "Revoke…" }).click();
    await page
      .getByText(
        "token 1,131 is rejected. It learns this with its next request; unfenced work continues. Next: a-second-one on amber-otter.",
      )
      .waitFor();
    await page.getByRole("button", { name: "Revoke", exact: true }).click();

    await lock.getByText("a-second-one on amber-otter").waitFor();
    await page
      .getByText("nightly-backup revoked from operator on brisk-heron")
      .waitFor();
  });
});

test("leader is deposed, and a barrier is broken for those who wait", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    await rowOf(page, "scheduler")
      .getByRole("button", { name: "Depose…" })
      .click();
    await page.getByText("term 1,198 is rejected").waitFor();
    await page.getByRole("button", { name: "Depose", exact: true }).click();
    await page.getByText("No elected leaders.").waitFor();

    await page.getByRole("button", { name: "Break…" }).click();
    await page.getByText("1 party waits for 2 more").waitFor();
    await page.getByRole("button", { name: "Break phase-two" }).click();
    await rowOf(page, "phase-two")
      .getByText("Broken by operator on amber-otter")
      .waitFor();
    assert.equal(world.agreed.barriers[0].generation, 0);
  });
});

test("counter is added to, and removed where that means something", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Add to visits" }).click();
    const dialog = page.getByRole("dialog", { name: "Add to visits" });
    await dialog.getByLabel("Add").fill("half");
    await dialog.getByText("Enter a whole number").waitFor();
    await dialog.getByLabel("Add").fill("-4");
    await dialog.getByRole("button", { name: "Add to visits" }).click();
    await page.getByText("visits is now -7").waitFor();

    const merged = rowOf(page, "visits").getByRole("button", {
      name: "Remove…",
    });
    assert.equal(await merged.getAttribute("aria-disabled"), "true");
    await rowOf(page, "builds")
      .getByRole("button", { name: "Remove…" })
      .click();
    await page.getByText("Its value, 9223372036854775807").waitFor();
    await page.getByRole("button", { name: "Remove builds" }).click();
    await rowOf(page, "builds").waitFor({ state: "detached" });
    assert.deepEqual(
      world.agreed.counters.map(({ name }) => name),
      ["visits"],
    );
  });
});

test("variable is made with a rule, written, and removed", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Create variable…" }).click();
    await page.getByLabel("Name", { exact: true }).fill("level");
    await page.getByLabel("Value").fill("3");
    await page.getByLabel("Type").selectOption("integer");
    await page.getByLabel("Range").fill("9");
    const make = page.getByRole("button", {
      name: "Create variable",
      exact: true,
    });
    assert.equal(await make.getAttribute("title"), "Enter the allowed values.");
    await page.getByLabel("Range").fill("1..9");
    await make.click();
    await page.getByText("level created").waitFor();
    const made = world.agreed.variables.at(-1);
    assert.deepEqual(made.terms.rule, { integer: { min: 1, max: 9 } });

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

test("write over what another wrote meanwhile is refused, and both values are shown", async () => {
  await at("three", { expected: /409/ }, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Open mode" }).click();
    await page.getByLabel("Value").fill("mine");
    world.agreed.write("mode", "theirs", undefined, world.nodes[1].id);
    await page.getByRole("button", { name: "Save" }).click();

    const told = page.getByRole("alert");
    await told
      .getByText(/brisk-heron wrote version [\d,]+ meanwhile/)
      .waitFor();
    await told.getByText("theirs", { exact: true }).waitFor();
    assert.equal(await page.getByLabel("Your value").inputValue(), "mine");
    assert.equal(world.agreed.variables[0].value, "theirs");

    await told.getByRole("button", { name: "Overwrite" }).click();
    await told.waitFor({ state: "detached" });
    assert.equal(world.agreed.variables[0].value, "mine");
  });
});

test("the survivor of two is offered no recovery at first", async () => {
  await at("three", {}, async ({ page, world }) => {
    world.mute = true;
    world.problems = [survivor()];
    world.changed();

    await page
      .getByRole("region", { name: "Health" })
      .getByText("Jobs and schedules continue on this computer")
      .waitFor();
    const recovery = page.getByRole("button", { name: "Force recovery…" });
    assert.equal(await recovery.count(), 0);
  });
});

test("what a recovery by force loses is listed before it, and it takes the cluster's name", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.mute = true;
    world.problems = [noQuorum()];
    world.changed();
    const said = page.getByText("No majority: 1 of 2 needed voters reachable");
    await said.waitFor();
    assert.equal(await said.count(), 1, "the first page says it once");
    await go("#/settings?tab=developer");
    const lost = page.getByRole("region", { name: "Forced recovery" });
    await lost
      .getByText(
        "Lost: changes that brisk-heron, calm-lynx acknowledged while this node was offline.",
      )
      .waitFor();
    await lost.getByText("1 of them unconfirmed").waitFor();
    await lost.getByRole("button", { name: "Force recovery…" }).click();
    const deed = page.getByRole("button", {
      name: "Force recovery",
      exact: true,
    });
    await deed.click();
    assert.equal(world.mute, true, "a click alone must not recover it");
    await page.getByLabel("Type studio to confirm").fill("studio");
    await deed.click();
    await page.getByText("Cluster recovered from this node").waitFor();
    await page
      .getByRole("status")
      .first()
      .getByText("Consensus: healthy")
      .waitFor();
  });
});

test("worker sees no button that it may not press", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const buttons = (name) =>
      page.getByRole("main").getByRole("button", { name });
    const become = (role) => {
      world.nodes = world.nodes.map((node) =>
        node.this ? { ...node, role } : node,
      );
      world.changed();
    };
    await go("#/settings?tab=developer");
    await buttons("Depose…").waitFor();

    become("worker");
    await buttons("Depose…").waitFor({ state: "detached" });
    for (const name of ["Revoke…", "Break…", "Reopen…"])
      assert.equal(await buttons(name).count(), 0, name);
    assert.equal(await buttons("Add to visits").count(), 1);

    become("observer");
    await buttons("Add to visits").waitFor({ state: "detached" });
    assert.equal(await buttons("Create variable…").count(), 0);
    await buttons("Open mode").click();
    await page.getByRole("dialog").getByLabel("Value").waitFor();
    assert.equal(await page.getByRole("button", { name: "Save" }).count(), 0);
    world.mute = true;
    await page.keyboard.press("Escape");
    await page.getByText("An admin can do this").waitFor();
  });
});
