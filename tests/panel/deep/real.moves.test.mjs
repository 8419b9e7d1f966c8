// Tests a rebalance on real nodes. One window starts a plan, and the window of another node follows
// and ends it. Also tests the retirement of computers.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { launch, open } from "../support/browser.mjs";
import { Cluster } from "../support/cluster.mjs";
import { go } from "../support/harness.mjs";
import { findAgent, join, waitForLeader } from "../support/seed.mjs";
import { until } from "../support/webdriver.mjs";

const AGENTS = 8;
const TIMEOUT_MS = 30_000;
const cluster = new Cluster();
let browser;

before(async () => {
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await cluster.end();
});

test("agents of a full node move to one that joined, as planned in the panel", async () => {
  const studio = await cluster.start("studio");
  for (let i = 1; i <= AGENTS; i += 1) {
    const spec = {
      name: `counter-${i}`,
      runtime: { kind: "builtin", agent: "counter" },
      handoff: { state: true },
    };
    await studio.call("agent.start", { spec });
  }
  const kitchen = await cluster.start("kitchen");
  const { link } = await studio.call("invite.create", { role: "admin" });
  await kitchen.call("cluster.join", { link });
  const countAgents = async (node) => {
    const nodes = await studio.call("node.list");
    return nodes.find(({ id }) => id === node.id)?.agents;
  };
  await until(
    "kitchen has joined, and runs no agent",
    async () =>
      (await countAgents(kitchen)) === 0 &&
      (await countAgents(studio)) === AGENTS,
    TIMEOUT_MS,
  );

  const studioWindow = await open(browser, studio.panel);
  const kitchenWindow = await open(browser, kitchen.panel);
  const paneOf = ({ page }) =>
    page.getByRole("complementary", { name: "Cluster Rebalance" });
  for (const { page } of [studioWindow, kitchenWindow])
    await go(page, "#/computers?show=rebalance");
  const pane = paneOf(studioWindow);
  await pane.getByText("4 agents would move").waitFor();
  await pane.getByText(/studio has 8 agents, kitchen has 0/).waitFor();
  await pane.getByLabel("Rate").selectOption({ label: "1 per minute" });
  await pane.getByRole("button", { name: "Start…" }).click();
  await studioWindow.page
    .getByRole("button", { name: "Move 4 agents" })
    .click();

  await paneOf(kitchenWindow).getByText("1 of 4 moved").waitFor();
  await pane.getByText("1 of 4 moved").waitFor();
  await paneOf(kitchenWindow).getByRole("button", { name: "Pause" }).click();
  await pane.getByText("Paused", { exact: true }).waitFor();
  await pane.getByRole("button", { name: "Resume" }).click();
  await paneOf(kitchenWindow).getByText("Running", { exact: true }).waitFor();
  await paneOf(kitchenWindow).getByRole("button", { name: "End…" }).click();
  await kitchenWindow.page
    .getByRole("button", { name: "End rebalance" })
    .click();
  await pane.getByText("Ended early").waitFor();
  await pane.getByText("3 not started", { exact: true }).waitFor();

  await pane.getByText("3 agents would move").waitFor();
  await pane.getByLabel("Rate").selectOption({ label: "2 per second" });
  await pane.getByRole("button", { name: "Start…" }).click();
  await studioWindow.page
    .getByRole("button", { name: "Move 3 agents" })
    .click();
  for (const window of [studioWindow, kitchenWindow]) {
    await paneOf(window).getByText("Finished").waitFor();
    await paneOf(window).getByText("3 of 3 moved").waitFor();
    await paneOf(window).getByText("Already balanced").waitFor();
    assert.deepEqual(window.faults, []);
  }
  assert.equal(await countAgents(kitchen), AGENTS / 2);
});

test("another computer and then this one are retired without a loss", async () => {
  const [garage, attic, cellar] = await Promise.all(
    ["garage", "attic", "cellar"].map((name) => cluster.start(name)),
  );
  await waitForLeader(garage);
  await garage.call("node.programs", { programs: "cluster" });
  // The data is older than the cluster, so its history begins on one computer.
  const command = ["sh", "-c", 'echo "$$" >>"$COVEY_DATA/log"; exec sleep 600'];
  const runtime = { kind: "program", command, stdio: "log" };
  const readSnapshots = async (node, name) =>
    (await node.call("data.history", { name })).snapshots;
  for (const name of ["diary", "old-notes"]) {
    const spec = { name, runtime, data: {} };
    await garage.call("agent.start", { spec, pin: garage.id });
    await until(
      `${name} has a snapshot`,
      async () => (await readSnapshots(garage, name)).length > 0,
      TIMEOUT_MS,
    );
  }
  await garage.call("agent.remove", { name: "old-notes" });
  for (const node of [attic, cellar]) {
    await join(garage, node);
    await node.call("node.programs", { programs: "cluster" });
  }
  const [firstSnapshot] = await readSnapshots(garage, "diary");
  const { page, faults } = await open(browser, garage.panel);
  page.setDefaultTimeout(4 * TIMEOUT_MS);
  const dialog = page.getByRole("dialog");
  async function openRetirement({ name }) {
    await go(page, "#/computers");
    await page.getByRole("row", { name: new RegExp(name) }).click();
    await page.getByRole("button", { name: `Retire ${name}…` }).click();
    await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
  }
  async function retire({ name }) {
    await dialog.getByRole("button", { name: `Retire ${name}` }).click();
    await dialog.getByRole("heading", { name: `${name} is retired` }).waitFor();
    await dialog.getByRole("button", { name: "Done" }).click();
  }

  await openRetirement(cellar);
  await retire(cellar);
  const retired = await open(browser, cellar.panel);
  await retired.page
    .getByRole("heading", { name: "This computer is retired" })
    .waitFor({ timeout: TIMEOUT_MS });
  await retired.close();
  assert.equal((await cellar.call("node.list")).length, 1);
  assert.deepEqual(await cellar.call("agent.list"), []);
  await go(page, "#/activity");
  await page
    .getByText("garage removed cellar from the cluster")
    .first()
    .waitFor();
  await openRetirement(garage);
  await dialog.getByRole("button", { name: "Make attic an admin" }).click();
  await retire(garage);

  assert.deepEqual(await garage.call("agent.list"), []);
  await garage.kill();
  await until(
    "attic is alone, and runs the agent",
    async () =>
      (await attic.call("node.list")).length === 1 &&
      (await findAgent(attic, "diary"))?.phase === "running",
    TIMEOUT_MS,
  );
  const kept = await readSnapshots(attic, "diary");
  assert.ok(kept.some(({ id }) => id === firstSnapshot.id));
  assert.notDeepEqual(await readSnapshots(attic, "old-notes"), []);
  // A poll of the steps may meet the moment of the removal.
  assert.deepEqual(
    faults.filter((fault) => !/status of [45]/.test(fault)),
    [],
  );
});
