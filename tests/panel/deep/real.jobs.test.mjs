// Tests tasks, strategies, jobs, schedules and workflows on real nodes.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { fill, press } from "../support/forms.mjs";
import {
  expectAccessible,
  go,
  setUpPanel,
  THREE_ADMINS,
} from "../support/harness.mjs";
import { takeScreenshot } from "../support/review.mjs";
import { pythonRuntime, withAgents } from "../support/seed.mjs";

const { real } = setUpPanel();

/** Submits one task that needs `capability`, and returns its number. */
async function submit(node, capability) {
  const tasks = [{ capabilities: [capability], method: "greet", params: {} }];
  return (await node.call("task.submit", { tasks })).tasks[0];
}

/** Runs a shell command as a job, and returns its number. */
async function runJob(node, script) {
  const jobs = [{ command: ["sh", "-c", script] }];
  return (await node.call("job.run", { jobs })).tasks[0];
}

const rowOf = (page, name) => page.getByRole("listitem", { name, exact: true });

test("tasks offer a payment only where they are auctioned", async () => {
  await real({ seed: withAgents("planner-3") }, async ({ page, node, go }) => {
    await go("#/jobs?tab=tasks");
    await page.getByText("No tasks yet").waitFor();
    await expect(page.getByLabel("Budget")).toHaveCount(0);

    await node.call("ledger.issue", { to: `owner/${node.id}`, amount: 100 });
    await node.call("balancer.set", { strategy: "auction" });
    await page.getByLabel("Budget").fill("0");
    await page.getByText("Whole credits.").waitFor();
    await page.getByLabel("Budget").fill("10");
    await page.getByLabel("Skills").fill("plan");
    await page.getByRole("button", { name: "Submit" }).click();
    await page.getByText("1 task accepted").waitFor();

    const [{ task }] = (await node.call("task.list")).tasks;
    await node.call("task.wait", { tasks: [task], wait_ms: 30_000 });
    const { pay, price } = await node.call("task.get", { task });
    assert.equal(pay, 10);
    await page
      .getByRole("cell", { name: `${price} of 10`, exact: true })
      .waitFor();
  });
});

test("another strategy is previewed before it is chosen", async () => {
  await real({ seed: withAgents("planner-3") }, async ({ page, node, go }) => {
    await submit(node, "plan");
    await go("#/jobs?tab=tasks");
    await page
      .getByRole("combobox", { name: "Strategy" })
      .selectOption("least_loaded");
    await page.getByRole("columnheader", { name: "Least loaded" }).waitFor();
    await page.getByRole("button", { name: "Switch", exact: true }).click();
    await page.getByText("Running tasks stay where they are.").waitFor();
    await page.getByRole("button", { name: "Change strategy" }).click();
    await page.getByText("Strategy of plan: Least loaded").waitFor();
    const { queues } = await node.call("balancer.get");
    assert.equal(
      queues.find(({ queue }) => queue === "plan").strategy,
      "least_loaded",
    );
  });
});

test("task without a suitable agent shows the reason, and is cancelled", async () => {
  await real({}, async ({ page, node, go }) => {
    const task = await submit(node, "fly");
    await go("#/jobs?tab=tasks");
    await page
      .getByText("No running agent offers this kind of work.")
      .first()
      .waitFor();
    await page.getByRole("button", { name: `Cancel task ${task}` }).click();
    await page.locator('tr[data-state="cancelled"]').waitFor();
  });
});

test("job shows its exit code and its output, and is cancelled", async () => {
  await real({ seed: withAgents("planner-3") }, async ({ page, node, go }) => {
    await runJob(node, "exec sleep 900");
    await go("#/jobs?do=run");
    await page
      .getByLabel("Command", { exact: true })
      .fill("echo $((6 * FACTOR)) apples; exit 2");
    await page.getByText("Variables and secrets").click();
    await page.getByRole("button", { name: "Add a variable" }).click();
    await page.getByLabel("Variable 1", { exact: true }).fill("FACTOR");
    await page.getByLabel("Value 1").fill("7");
    await page.getByRole("button", { name: "Start", exact: true }).click();

    await rowOf(page, "echo").getByText("Exit code 2.").waitFor();
    await rowOf(page, "echo").getByText("42 apples").waitFor();
    await rowOf(page, "sleep").getByRole("button", { name: "Cancel…" }).click();
    await page.getByRole("button", { name: "Cancel sleep" }).click();
    await rowOf(page, "sleep").getByText("Cancelled").waitFor();

    await go("#/jobs?tab=tasks");
    await page.getByRole("combobox", { name: "Strategy" }).waitFor();
    await expect(page.getByRole("main")).not.toHaveText(
      /covey-run|[0-9a-f]{64}/,
    );
  });
});

test("schedule shows its runs, is run at once, and is removed", async () => {
  await real({}, async ({ page, node, go }) => {
    // The first run fails, and the second keeps running.
    const marker = `${node.folder}.ran`;
    const script = `test -e ${marker} && exec sleep 900; touch ${marker}; exit 1`;
    await node.call("schedule.add", {
      name: "backup",
      cron: "0 2 29 2 *",
      zone: "Europe/Berlin",
      work: { job: { command: ["sh", "-c", script], timeout_ms: 14_400_000 } },
    });
    await node.call("schedule.run", { name: "backup" });
    await go("#/jobs?schedule=backup");
    const row = rowOf(page, "backup");
    await row.getByTitle(/failed: .*code 1/).waitFor();
    await row.getByText(/ended after 4\s?h/).waitFor();

    await row.getByRole("button", { name: "Run now" }).click();
    await row.getByTitle("running").waitFor();
    await row.getByRole("button", { name: "Remove…" }).click();
    await page.getByRole("dialog").getByText("On the command line").click();
    await page.getByText("covey schedule rm backup").waitFor();
    await page.getByRole("button", { name: "Remove backup" }).click();

    await page.getByText("No schedules yet").waitFor();
  });
});

test("workflow shows its steps, and is cancelled", async () => {
  await real({}, async ({ page, node, go }) => {
    const steps = {
      list: { run: "printf '%s\\n' 0 0 900" },
      page: {
        needs: ["list"],
        each: "${list.stdout}",
        run: "exec sleep ${item}",
      },
    };
    await node.call("workflow.start", { name: "album", steps });
    await go("#/jobs");

    await page.getByRole("button", { name: "album", exact: true }).click();
    await page.getByRole("img", { name: "Graph of 2 steps" }).waitFor();
    await rowOf(page, "page")
      .getByText(/^Running, \d of 3/)
      .waitFor();
    await rowOf(page, "album").getByRole("button", { name: "Cancel…" }).click();
    await page.getByRole("button", { name: "Cancel album" }).click();

    await rowOf(page, "album")
      .locator("p", { hasText: /^Cancelled\.$/ })
      .first()
      .waitFor();
  });
});

test("the page Load tells which computer was busy, and with what", async () => {
  await real(THREE_ADMINS, async ({ page, node, cluster }) => {
    const [, , attic] = cluster.nodes;
    const burn = "import time\nwhile time.process_time() < 2: pass";
    const runtime = pythonRuntime(`${burn}\ntime.sleep(900)`, "log");
    await node.call("agent.start", {
      spec: { name: "burner", runtime },
      pin: node.id,
    });
    await node.call("job.run", {
      jobs: [{ command: ["python3", "-c", burn], node: attic.id }],
    });
    const busyWith = (name) =>
      page.getByRole("table", { name: `What kept ${name} busy` });
    const job = { name: /python3 job/ };

    await go(page, "#/load");
    await busyWith("attic").getByRole("row", job).waitFor();
    // A day is read by the minute, as last night is.
    await page.getByText("24 h", { exact: true }).click();
    await page.locator('main [aria-busy="false"]').waitFor();

    await busyWith("attic").getByRole("row", job).waitFor();
    await busyWith("studio")
      .getByRole("link", { name: "burner" })
      .first()
      .waitFor();
    await expect(busyWith("studio").getByRole("row", job)).toHaveCount(0);
    await expect(page.getByText("Busiest", { exact: true })).toHaveCount(1);
    await takeScreenshot(page, "tasks-load");
    await expectAccessible(page);
  });
});

test("a nightly backup fails, shows why, and is mended", async () => {
  await real({}, async ({ page, cluster }) => {
    const [photos, disk] = ["photos", "disk"].map((name) =>
      join(cluster.home, name),
    );
    for (const folder of [photos, disk]) mkdirSync(folder);
    writeFileSync(join(photos, "cat.jpg"), "cat");
    await page.getByRole("button", { name: "Add", exact: true }).click();
    await page.getByText(/^More: /).click();
    await page.getByRole("button", { name: "Schedule", exact: true }).click();
    await fill(page, "Folder to back up", photos);
    await fill(page, "Save backups in", `${disk}-unplugged`);
    await page.getByText(/Runs every day at 02:00.*Next:/s).waitFor();
    await expectAccessible(page);
    await press(page, "Save");

    const row = rowOf(page, "backup-photos");
    await press(row, "Run now");
    await row
      .getByText(`The folder ${disk}-unplugged does not exist.`)
      .waitFor();
    await takeScreenshot(page, "tasks-backup");
    await press(row, "Edit…");
    await fill(page, "Save backups in", disk);
    await press(page, "Save");
    await press(row, "Run now");

    await row.getByText(`Saved ${disk}/photos-`).waitFor();
    assert.match(readdirSync(disk).join(), /^photos-[\d-]+\.tar\.gz$/);
    await row.getByTitle(/failed: exit code 1/).waitFor();
  });
});

test("a workflow from a file shows the step that failed", async () => {
  await real({}, async ({ page, cluster }) => {
    await go(page, "#/jobs");
    const file = join(cluster.home, "album.yaml");
    writeFileSync(
      file,
      `name: album
steps:
  scan: { run: echo scanned }
  print: { needs: [scan], run: "echo The printer has no paper.; exit 3" }
  send: { needs: [print], run: echo sent }`,
    );
    await press(page, "Start a workflow");
    await fill(page, "Workflow file", file);
    await press(page, "Start");

    await page.getByRole("img", { name: "Graph of 3 steps" }).waitFor();
    await rowOf(page, "print").getByText("Failed", { exact: true }).waitFor();
    await rowOf(page, "print").getByText("The printer has no paper.").waitFor();
    await rowOf(page, "send").getByText("Skipped").waitFor();
    await takeScreenshot(page, "tasks-workflow");
  });
});
