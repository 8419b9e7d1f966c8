// Runs a cluster of three real nodes, with a window on the panel of each.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { basename } from "node:path";
import { after, before, test } from "node:test";

import { launch, open } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import { dropScript } from "./drop.mjs";
import { go } from "./harness.mjs";
import { takeScreenshot } from "./review.mjs";
import { until } from "./webdriver.mjs";

const NAMES = ["studio", "kitchen", "attic"];
const OUT = new URL("../out/", import.meta.url).pathname;
const EXAMPLES = new URL("../../../examples/agents/", import.meta.url).pathname;
/** This timeout leaves room for a busy machine. */
export const TIMEOUT_MS = 60_000;

class Three {
  #cluster = new Cluster();
  #browser;
  windows = [];

  async start() {
    this.#browser = await launch();
    const nodes = await Promise.all(
      NAMES.map((name) => this.#cluster.start(name)),
    );
    const [first, ...others] = nodes;
    for (const node of others) {
      const { link } = await first.call("invite.create", { role: "admin" });
      await node.call("cluster.join", { link });
    }
    for (const node of nodes) {
      await until(
        `${node.name} sees all nodes, and has a Raft leader`,
        () => hasJoined(node),
        TIMEOUT_MS,
      );
      const window = await open(this.#browser, node.panel);
      window.page.setDefaultTimeout(TIMEOUT_MS);
      this.windows.push({ ...window, name: node.name });
    }
  }

  /** Returns the nodes, for what a test does without a window. */
  nodes() {
    return this.#cluster.nodes;
  }

  /** Saves a screenshot of each window, and returns the end of each node's log. */
  async reportFailure(story) {
    mkdirSync(OUT, { recursive: true });
    for (const { page, name } of this.windows)
      await page.screenshot({ path: `${OUT}${story}-failed-${name}.png` });
    return this.#cluster.logs();
  }

  /** Checks that no window has faults other than the `expected` ones. */
  assertNoFaults(expected) {
    for (const { faults, name } of this.windows) {
      const others = faults.filter((fault) => !expected?.test(fault));
      assert.deepEqual(others, [], name);
    }
  }

  async end() {
    await this.#browser?.close();
    await this.#cluster.end();
  }
}

async function hasJoined(node) {
  const nodes = await node.call("node.list");
  if (nodes.filter(({ state }) => state === "alive").length < NAMES.length)
    return false;
  await node.call("counter.add", { counter: "ready", by: 1 });
  return true;
}

/**
 * Returns a cluster for the tests of a file, which are consecutive steps. After a failure, the logs
 * of the nodes are printed and later steps are skipped.
 */
export function setUpStory(name) {
  const three = new Three();
  let hasFailed = false;
  before(() => three.start());
  after(() => three.end());

  function step(title, act) {
    test(title, { timeout: 4 * TIMEOUT_MS }, async (t) => {
      if (hasFailed) {
        t.skip("an earlier step failed");
        return;
      }
      try {
        await act(three.windows);
      } catch (error) {
        hasFailed = true;
        t.diagnostic(await three.reportFailure(name));
        throw error;
      }
    });
  }
  return {
    three,
    step,
    takeScreenshot: (page, subject, part) =>
      takeScreenshot(page, `${name}-${subject}`, part),
  };
}

/** Returns the names of an agent or its replicas. */
export function namesOf(name, copies) {
  if (copies === 1) return [name];
  return Array.from({ length: copies }, (_, i) => `${name}.${i + 1}`);
}

/** Starts an agent, or replicas on different nodes, from the dialog of `page`. */
export async function startAgents(
  page,
  { template, name, copies = 1, capabilities = "", command, example },
) {
  await go(page, "#/agents");
  await page.getByRole("button", { name: "Start an agent" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText(template, { exact: true }).click();
  if (example !== undefined) {
    await dialog.getByRole("region", { name: "Files" }).waitFor();
    await page.evaluate(dropScript(`${EXAMPLES}${example}`));
    await dialog
      .getByRole("button", { name: `Remove ${basename(example)}` })
      .waitFor();
    await dialog
      .getByLabel("Input and output")
      .selectOption({ label: "Accepts messages (JSON-RPC)" });
  }
  if (command !== undefined) await dialog.getByLabel("Command").fill(command);
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByText("Placement", { exact: true }).click();
  await dialog.getByLabel("Copies", { exact: true }).fill(String(copies));
  await dialog.getByLabel("Placement strategy").selectOption("spread");
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Skills", { exact: true }).fill(capabilities);
  await dialog.getByRole("button", { name: `Start ${name}` }).click();
  await dialog.waitFor({ state: "detached" });
  await go(page, copies === 1 ? "#/agents" : `#/agents/${name}`);
  for (const copy of namesOf(name, copies))
    await page
      .getByRole("row", { name: new RegExp(`${copy}\\b.*Running`) })
      .waitFor();
}

/** Returns the texts of the cells of a table or grid by row, without its head. */
export async function readCells(table) {
  const body = "tbody tr, [role=rowgroup] [role=row]";
  const rows = await table.locator(body).all();
  const cells = "th, td, [role=gridcell]";
  return Promise.all(rows.map((row) => row.locator(cells).allInnerTexts()));
}
