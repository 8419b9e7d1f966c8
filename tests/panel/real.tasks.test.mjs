// Submits a hundred tasks through the panel, which spread over the workers of three real nodes.
// Then backs up a folder, converts files, and runs a workflow.

import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";

import { Conversion } from "./support/conversion.mjs";
import { go, findSeriousFaults } from "./support/harness.mjs";
import {
  readCells,
  namesOf,
  TIMEOUT_MS,
  startAgents,
  setUpStory,
} from "./support/three.mjs";
import { until } from "./support/webdriver.mjs";

const TASKS = 100;
const WORKERS = namesOf("worker", 6);
const { three, step, takeScreenshot } = setUpStory("tasks");

const spreadOf = ({ page }) =>
  page.getByRole("region", { name: "Task distribution" });

/** Returns the number of tasks of each node, as a window shows it. */
async function readTasksByNode(window) {
  const spread = spreadOf(window);
  const names = await spread.getByRole("term").allInnerTexts();
  const counts = await spread.getByRole("definition").allInnerTexts();
  return Object.fromEntries(
    names.map((name, index) => [name, Number(counts[index])]),
  );
}

/** Returns the assigned and finished tasks of each agent, as a window shows them. */
async function readTasksByAgent(window) {
  const rows = await readCells(spreadOf(window).getByRole("table"));
  return rows.map(([agent, node, given, , , done]) => ({
    ...{ agent, node, given: Number(given), done: Number(done) },
  }));
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

step("workers in Python run on three nodes", async ([{ page }]) => {
  await startAgents(page, {
    ...{ template: "Program", name: "worker", copies: WORKERS.length },
    ...{ command: "python3 agent.py effects 0.3", capabilities: "work" },
    ...{ example: "worker/agent.py" },
  });
});

step("a hundred tasks spread over all nodes, and end", async (windows) => {
  const [{ page }] = windows;
  for (const window of windows) await go(window.page, "#/jobs?tab=tasks");
  await takeScreenshot(page, "none");
  await page.getByLabel("Skills").fill("work");
  await page.getByLabel("Parameters").fill('{"page": {n}}');
  await page.getByLabel("Number of tasks").fill(String(TASKS));
  await page.getByRole("button", { name: "Submit" }).click();
  await page.getByText(`${TASKS} tasks accepted`).waitFor();

  await page.getByText(/^work: \d+ running, \d+ queued\./).waitFor();
  await page.locator('tr[data-state="running"]').first().waitFor();
  await takeScreenshot(
    page,
    "running",
    page.getByText("By computer", { exact: true }),
  );
  await page
    .locator('tr[data-state="done"]')
    .nth(TASKS - 1)
    .waitFor();
  await page.getByText("All tasks have ended").waitFor();
  await takeScreenshot(page, "done", spreadOf({ page }));
  assert.deepEqual(await findSeriousFaults(page), []);
});

step(
  "each window shows the same spread, and each node ran tasks",
  async (windows) => {
    const spreads = [];
    for (const window of windows) {
      await until(
        `${window.name} shows all tasks as done`,
        async () =>
          sum((await readTasksByAgent(window)).map(({ done }) => done)) ===
          TASKS,
        TIMEOUT_MS,
      );
      spreads.push({
        nodes: await readTasksByNode(window),
        agents: await readTasksByAgent(window),
      });
    }
    const [{ nodes, agents }] = spreads;
    for (const spread of spreads) assert.deepEqual(spread, spreads[0]);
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
      const nodeAgents = agents.filter((agent) => agent.node === node);
      assert.equal(sum(nodeAgents.map(({ given }) => given)), tasks, node);
    }
  },
);

step("each task was done with its own number", async ([, { page }]) => {
  // The page reads the tasks before their distribution, so the table may be one poll behind.
  await page
    .locator('tr[data-state="done"]')
    .nth(TASKS - 1)
    .waitFor();
  const rows = await readCells(
    page.getByRole("table", { name: "Recent tasks" }),
  );
  const answers = rows.map((cells) => JSON.parse(cells[7]));
  assert.deepEqual(
    answers.map(({ did }) => did.page).toSorted((a, b) => a - b),
    Array.from({ length: TASKS }, (_, index) => index + 1),
  );
  assert.ok(answers.every(({ agent }) => WORKERS.includes(agent)));
  three.assertNoFaults();
});

step(
  "the page Load tells which computer was busy, and with what",
  async ([{ page }]) => {
    const nodes = three.nodes();
    const attic = nodes.find(({ name }) => name === "attic");
    const burn = "import time\nwhile time.process_time() < 2: pass";
    await nodes[0].call("job.run", {
      jobs: [{ command: ["python3", "-c", burn], node: attic.id }],
    });
    const busyWith = (name) =>
      page.getByRole("table", { name: `What kept ${name} busy` });
    const job = { name: /^python3 job/ };

    await go(page, "#/load");
    await busyWith("attic").getByRole("row", job).waitFor();
    // A day is read by the minute, as last night is.
    await page.getByText("24 h", { exact: true }).click();
    await page.locator('main [aria-busy="false"]').waitFor();

    await busyWith("attic").getByRole("row", job).waitFor();
    await busyWith("studio")
      .getByRole("link", { name: /^worker/ })
      .first()
      .waitFor();
    assert.equal(await busyWith("studio").getByRole("row", job).count(), 0);
    assert.equal(await page.getByText("Busiest", { exact: true }).count(), 1);
    await takeScreenshot(page, "load");
    assert.deepEqual(await findSeriousFaults(page), []);
  },
);

const home = mkdtempSync(join(tmpdir(), "covey-jobs-"));
after(() => rmSync(home, { recursive: true, force: true }));

const rowOf = (page, name) => page.getByRole("listitem", { name, exact: true });
const press = (part, name) =>
  part.getByRole("button", { name, exact: true }).click();
const fill = (page, label, text) =>
  page.getByRole("dialog").getByLabel(label, { exact: true }).fill(text);

step("a nightly backup fails, shows why, and is mended", async ([{ page }]) => {
  const [photos, disk] = ["photos", "disk"].map((name) => join(home, name));
  for (const folder of [photos, disk]) mkdirSync(folder);
  writeFileSync(join(photos, "cat.jpg"), "cat");
  await page
    .getByRole("navigation")
    .getByRole("link", { name: "Jobs" })
    .click();
  await press(page, "Add a schedule");
  await fill(page, "Folder to back up", photos);
  await fill(page, "Save backups in", `${disk}-unplugged`);
  await page.getByText(/Runs every day at 02:00.*Next:/s).waitFor();
  assert.deepEqual(await findSeriousFaults(page), []);
  await press(page, "Save");

  const row = rowOf(page, "backup-photos");
  await press(row, "Run now");
  await row.getByText(`The folder ${disk}-unplugged does not exist.`).waitFor();
  await takeScreenshot(page, "backup");
  await press(row, "Edit…");
  await fill(page, "Save backups in", disk);
  await press(page, "Save");
  await press(row, "Run now");

  await row.getByText(`Saved ${disk}/photos-`).waitFor();
  assert.match(readdirSync(disk).join(), /^photos-[\d-]+\.tar\.gz$/);
  await row.getByTitle(/failed: exit code 1/).waitFor();
});

step(
  "forty files are converted, with a cancellation in between",
  async ([{ page }, other]) => {
    const conversion = new Conversion(join(home, "conversion"));
    await press(page, "Job for many files");
    for (const [label, text] of conversion.fields)
      await fill(page, label, text);
    await page.getByText("40 files, one job for each").waitFor();
    await press(page, "Start");

    const row = rowOf(page, "shout");
    await row.getByText(/^10 of 40 done/).waitFor();
    await go(other.page, "#/jobs");
    await rowOf(other.page, "shout")
      .getByText(/^10 of 40 done/)
      .waitFor();
    for (const { name } of three.windows)
      await row.getByText(new RegExp(`\\d on ${name}`)).waitFor();
    await takeScreenshot(page, "map");
    assert.deepEqual(await findSeriousFaults(page), []);
    await press(row, "Cancel…");
    await press(page, "Cancel shout");
    await row.getByText(/^10 of 40 done · 30 cancelled/).waitFor();

    conversion.release();
    await press(row, "Resume");
    await row.getByText(/^40 of 40 done/).waitFor();
    conversion.assertResults();
  },
);

step(
  "a workflow from a file shows the step that failed",
  async ([{ page }]) => {
    const file = join(home, "album.yaml");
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
    await takeScreenshot(page, "workflow");
    three.assertNoFaults();
  },
);
