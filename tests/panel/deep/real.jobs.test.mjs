// Tests tasks, strategies, jobs, schedules and workflows on a real node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { setUpPanel } from "../support/harness.mjs";
import { startAgents } from "../support/seed.mjs";

const { real } = setUpPanel({
  nodes: 1,
  seed: (node) => startAgents(node, ["planner-3"]),
});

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
  await real({}, async ({ page, node, go }) => {
    await go("#/jobs?tab=tasks");
    await page.getByText("No tasks yet").waitFor();
    assert.equal(await page.getByLabel("Budget").count(), 0);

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
    await node.call("balancer.set", { strategy: "power_of_two" });
  });
});

test("another strategy is previewed before it is chosen", async () => {
  await real({}, async ({ page, node, go }) => {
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
  await real({}, async ({ page, node, go }) => {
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
    assert.doesNotMatch(
      await page.getByRole("main").textContent(),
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
