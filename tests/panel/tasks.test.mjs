// Tasks, as a person submits them, watches them spread, and chooses how.

import assert from "node:assert/strict";
import { test } from "node:test";

import { panel } from "./support/harness.mjs";

const at = panel();

test("a hundred tasks are submitted and seen to spread over agents", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/load?tab=tasks");
    await page.getByText("No tasks yet").waitFor();
    await page.getByLabel("Capabilities").fill("plan");
    await page.getByLabel("Method").fill("plan");
    await page.getByLabel("Parameters").fill('{"page": 7}');
    await page.getByLabel("Number of tasks").fill("100");
    await page.getByRole("button", { name: "Submit" }).click();
    await page.getByText("100 tasks accepted").waitFor();

    const spread = page.getByRole("region", { name: "Task distribution" });
    await spread.getByRole("row").nth(1).waitFor();
    const able = world.able(["plan"]).length;
    assert.equal(await spread.getByRole("row").count(), able + 1);
    await page.locator('tr[data-state="done"]').first().waitFor();
    await page.locator('tr[data-state="done"]').nth(99).waitFor();
  });
});

test("tasks pay where they are auctioned", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/load?tab=tasks");
    await page.getByText("No tasks yet").waitFor();
    assert.equal(await page.getByLabel("Budget").count(), 0);

    world.tasks.strategy = "auction";
    await page.getByLabel("Budget").fill("0");
    await page.getByText("Whole credits.").waitFor();
    await page.getByLabel("Budget").fill("10");
    await page.getByLabel("Capabilities").fill("plan");
    await page.getByRole("button", { name: "Submit" }).click();
    await page.getByText("1 task accepted").waitFor();

    assert.equal(world.tasks.tasks[0].wish.pay, 10);
    await page.getByRole("cell", { name: "1 of 10" }).waitFor();
  });
});

test("another strategy is tried before it is chosen", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.tasks.submit([{ capabilities: ["plan"], method: "plan" }]);
    await go("#/load?tab=strategy");
    await page
      .getByRole("combobox", { name: "Strategy" })
      .selectOption("least_loaded");
    await page.getByRole("columnheader", { name: "Least loaded" }).waitFor();
    await page.getByRole("button", { name: "Switch", exact: true }).click();
    await page.getByText("Running tasks stay where they are.").waitFor();
    await page.getByRole("button", { name: "Change strategy" }).click();
    await page.getByText("Strategy of plan: Least loaded").waitFor();
    assert.equal(world.tasks.own.get("plan"), "least_loaded");
  });
});

test("tasks that nobody can do say so, and are cancelled", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.tasks.submit([{ capabilities: ["fly"], method: "fly" }]);
    await go("#/load?tab=tasks");
    await page
      .getByText("No running agent has these capabilities.")
      .first()
      .waitFor();
    await page.getByRole("button", { name: "Cancel task 1" }).click();
    await page.locator('tr[data-state="cancelled"]').waitFor();
  });
});

test("a job shows its exit code and its output, and is cancelled", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const [{ id: node }] = world.nodes;
    const job = (number, state, rest) => ({
      job: number,
      spec: { command: ["make", "all targets"], fetch: [] },
      state,
      node,
      by: node,
      at: Date.now(),
      elapsed_ms: 2_000,
      ...rest,
    });
    const result = { exit: { code: 2 }, node, took_ms: 1_000 };
    world.tasks.jobs = [job(8, "running"), job(7, "done", { result })];
    await go("#/load?tab=tasks");

    const ended = page.getByRole("row", { name: "make 'all targets' Failed" });
    await ended.getByRole("cell", { name: "2", exact: true }).waitFor();
    await page.getByRole("button", { name: "Output of job 7" }).click();
    await page.getByText("output of 7").waitFor();
    await page.getByRole("button", { name: "Cancel job 8" }).click();
    await page.locator('tr[data-state="cancelled"]').waitFor();
  });
});

test("a schedule is run at once and removed", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const failed = { planned: world.now() - 60_000, count: 1, state: "failed" };
    world.schedules.push({
      name: "backup",
      cron: "0 2 * * *",
      zone: "Europe/Berlin",
      alone: "run",
      timeout_ms: 14_400_000,
      missed: "run",
      overlap: "skip",
      work: "restic backup /srv",
      owner: world.nodes[0].id,
      next: world.now() + 60_000,
      runs: [{ ...failed, task: 1, reason: "exit code 1" }],
    });
    await go("#/load?tab=tasks");
    const row = page.locator('tr[data-schedule="backup"]');
    await row.getByTitle("failed: exit code 1").waitFor();
    await row.getByRole("cell", { name: /^4\s?h/ }).waitFor();

    await row.getByRole("button", { name: "Run backup now" }).click();
    await row.getByTitle("running").waitFor();
    await row.getByRole("button", { name: "Remove…" }).click();
    await page.getByText("covey schedule rm backup").waitFor();
    await page.getByRole("button", { name: "Remove backup" }).click();

    await page.getByText("No schedules yet").waitFor();
  });
});

test("a workflow shows its steps and is cancelled", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const step = (name, layer, needs, state) => ({
      name,
      layer,
      needs,
      state,
      reason: null,
      tasks: [],
      ended: state === "done" ? 1 : 2,
      total: state === "done" ? 1 : 5,
    });
    const workflow = {
      name: "album",
      state: "running",
      reason: null,
      owner: world.nodes[0].id,
      at: world.now() - 60_000,
      elapsed_ms: 60_000,
      ended: 1,
      total: 2,
    };
    const list = step("list", 0, [], "done");
    const steps = [list, step("page", 1, ["list"], "running")];
    world.workflows.push({ workflow, steps });
    await go("#/load?tab=tasks");

    await page.getByRole("button", { name: "Steps of album" }).click();
    await page.getByRole("img", { name: "Graph of 2 steps" }).waitFor();
    await page
      .getByRole("row", { name: "page Running, 2 of 5 list" })
      .waitFor();
    await page
      .locator('tr[data-workflow="album"]')
      .getByRole("button", { name: "Cancel…" })
      .click();
    await page.getByRole("button", { name: "Cancel album" }).click();

    await page.getByText("cancelled", { exact: true }).waitFor();
  });
});
