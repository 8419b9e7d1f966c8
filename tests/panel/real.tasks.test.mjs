// Tests that tasks and the jobs of a map spread over three real nodes.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Conversion } from "./support/conversion.mjs";
import { eventually, expect } from "./support/expect.mjs";
import { fill, press, readCells } from "./support/forms.mjs";
import {
  expectAccessible,
  go,
  setUpPanel,
  THREE_ADMINS,
} from "./support/harness.mjs";
import { takeScreenshot } from "./support/review.mjs";
import {
  findAgent,
  LONG_DURATION_MS,
  pythonRuntime,
  waitUntil,
} from "./support/seed.mjs";

const TASKS = 30;

/** Returns the parameters of each task, but only once the file in `GATE` exists. */
const WORKER = `import json, os, sys, time
for line in sys.stdin:
    message = json.loads(line)
    if message["method"] == "shutdown":
        break
    result = {}
    if message["method"] == "work":
        while not os.path.exists(os.environ["GATE"]):
            time.sleep(0.1)
        result = {"did": message["params"]}
    if "id" in message:
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": result}), flush=True)
`;

const { real } = setUpPanel();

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
    agent,
    node,
    given: Number(given),
    done: Number(done),
  }));
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

const rowOf = (page, name) => page.getByRole("listitem", { name, exact: true });

test("tasks spread over all computers, and two windows show the same counts", async () => {
  await real(
    THREE_ADMINS,
    async ({ page, node, other, cluster, openWindow }) => {
      const gate = join(cluster.home, "gate");
      for (const host of cluster.nodes) await startWorker(node, host, gate);

      await go(page, "#/jobs?tab=tasks");
      await page.getByLabel("Skills").fill("work");

      await page.getByLabel("Parameters").fill('{"page": {n}}');
      await page.getByLabel("Number of tasks").fill(String(TASKS));
      await press(page, "Submit");
      await page.getByText(`${TASKS} tasks accepted`).waitFor();
      await page.getByText(/^work: \d+ running, \d+ queued\./).waitFor();
      await page.locator('tr[data-state="running"]').first().waitFor();
      await expect(spreadOf({ page }).getByRole("definition")).toHaveText(
        cluster.nodes.map(() => /[1-9]/),
      );

      writeFileSync(gate, "");
      await page.getByText("No tasks are waiting or running").waitFor();
      await eventually(async () => {
        const rows = await readCells(
          page.getByRole("table", { name: "Recent tasks" }),
        );
        assert.deepEqual(
          rows
            .map((cells) => Number(/page: (\d+)/.exec(cells[5])[1]))
            .toSorted((a, b) => a - b),
          Array.from({ length: TASKS }, (_, index) => index + 1),
        );
      });

      const kitchen = await openWindow(other);
      await kitchen.go("#/jobs?tab=tasks");
      await eventually(async () => {
        const agents = await readTasksByAgent({ page });
        assert.equal(sum(agents.map(({ done }) => done)), TASKS);
        assert.deepEqual(await readTasksByAgent(kitchen), agents);
        assert.deepEqual(
          await readTasksByNode(kitchen),
          Object.fromEntries(agents.map(({ node, given }) => [node, given])),
        );
      });
    },
  );
});

test("forty files are converted, with a cancellation in between", async () => {
  await real(THREE_ADMINS, async ({ page, other, cluster, openWindow }) => {
    const kitchen = await openWindow(other);
    await go(page, "#/jobs");
    const conversion = new Conversion(join(cluster.home, "conversion"));
    await press(page, "Job for many files");
    for (const [label, text] of conversion.fields)
      await fill(page, label, text);
    await page.getByText("40 files, one job for each").waitFor();
    await press(page, "Start");

    const row = rowOf(page, "shout");
    await row.getByText(/^10 of 40 done/).waitFor();
    await go(kitchen.page, "#/jobs");
    await rowOf(kitchen.page, "shout")
      .getByText(/^10 of 40 done/)
      .waitFor();
    for (const { name } of cluster.nodes)
      await row.getByText(new RegExp(`\\d on ${name}`)).waitFor();
    await takeScreenshot(page, "tasks-map");
    await expectAccessible(page);
    await press(row, "Cancel…");
    await press(page, "Cancel shout");
    await row.getByText(/^10 of 40 done · 30 cancelled/).waitFor();

    conversion.release();
    await press(row, "Resume");
    await row.getByText(/^40 of 40 done/).waitFor();
    conversion.assertResults();
  });
});

async function startWorker(node, host, gate) {
  const name = `worker-${host.name}`;
  const spec = {
    name,
    runtime: { ...pythonRuntime(WORKER), env: { GATE: gate } },
    capabilities: ["work"],
    limits: { handle_ms: LONG_DURATION_MS },
  };
  await node.call("agent.start", { spec, pin: host.id });
  await waitUntil(
    `${name} runs`,
    async () => (await findAgent(node, name)).phase === "running",
  );
}
