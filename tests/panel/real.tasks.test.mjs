// Tasks on a real cluster of three, from the panel alone: a hundred of them spread over workers.

import assert from "node:assert/strict";

import { go, seriousFaults } from "./support/harness.mjs";
import {
  cellsOf,
  namesOf,
  TIMEOUT_MS,
  startAgents,
  story,
} from "./support/three.mjs";
import { until } from "./support/webdriver.mjs";

const TASKS = 100;
const WORKERS = namesOf("worker", 6);
const { three, step, screenshot } = story("tasks");

const spreadOf = ({ page }) =>
  page.getByRole("region", { name: "Task distribution" });

/** Returns the number of tasks of each node, as a window shows it. */
async function byNode(window) {
  const spread = spreadOf(window);
  const names = await spread.getByRole("term").allInnerTexts();
  const counts = await spread.getByRole("definition").allInnerTexts();
  return Object.fromEntries(
    names.map((name, at) => [name, Number(counts[at])]),
  );
}

/** Returns the assigned and finished tasks of each agent, as a window shows them. */
async function byAgent(window) {
  const rows = await cellsOf(spreadOf(window).getByRole("table"));
  return rows.map(([agent, node, given, , , done]) => ({
    ...{ agent, node, given: Number(given), done: Number(done) },
  }));
}

const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);

step("workers in Python run on three nodes", async ([{ page }]) => {
  await startAgents(page, {
    ...{ template: "Program", name: "worker", copies: WORKERS.length },
    ...{ command: "python3 agent.py effects 0.3", can: "work" },
    ...{ example: "worker/agent.py" },
  });
});

step("a hundred tasks spread over all nodes, and end", async (windows) => {
  const [{ page }] = windows;
  for (const window of windows) await go(window.page, "#/load?tab=tasks");
  await screenshot(page, "none");
  await page.getByLabel("Capabilities").fill("work");
  await page.getByLabel("Parameters").fill('{"page": {n}}');
  await page.getByLabel("Number of tasks").fill(String(TASKS));
  await page.getByRole("button", { name: "Submit" }).click();
  await page.getByText(`${TASKS} tasks accepted`).waitFor();

  await page.getByText(/^work: \d+ running, \d+ queued\./).waitFor();
  await page.locator('tr[data-state="running"]').first().waitFor();
  await screenshot(page, "running", page.getByText("By node", { exact: true }));
  await page
    .locator('tr[data-state="done"]')
    .nth(TASKS - 1)
    .waitFor();
  await page.getByText("All tasks have ended").waitFor();
  await screenshot(page, "done", spreadOf({ page }));
  assert.deepEqual(await seriousFaults(page), []);
});

step(
  "each window shows the same spread, and each node did some",
  async (windows) => {
    const shown = [];
    for (const window of windows) {
      await until(
        `${window.name} shows all tasks as done`,
        async () =>
          sum((await byAgent(window)).map(({ done }) => done)) === TASKS,
        TIMEOUT_MS,
      );
      shown.push({
        nodes: await byNode(window),
        agents: await byAgent(window),
      });
    }
    const [{ nodes, agents }] = shown;
    for (const other of shown) assert.deepEqual(other, shown[0]);
    assert.deepEqual(Object.keys(nodes).toSorted(), [
      "attic",
      "kitchen",
      "studio",
    ]);
    assert.ok(Object.values(nodes).every((tasks) => tasks > 0));
    assert.deepEqual(
      agents.map(({ agent }) => agent),
      WORKERS,
    );
    for (const [node, tasks] of Object.entries(nodes)) {
      const own = agents.filter((agent) => agent.node === node);
      assert.equal(sum(own.map(({ given }) => given)), tasks, node);
    }
  },
);

step("each task was done with its own number", async ([, { page }]) => {
  const rows = await cellsOf(page.getByRole("table", { name: "Recent tasks" }));
  const answers = rows.map((cells) => JSON.parse(cells[7]));
  assert.deepEqual(
    answers.map(({ did }) => did.page).toSorted((a, b) => a - b),
    Array.from({ length: TASKS }, (_, at) => at + 1),
  );
  assert.ok(answers.every(({ agent }) => WORKERS.includes(agent)));
  three.assertNoFaults();
});
