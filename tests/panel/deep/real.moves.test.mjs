// Tests a rebalance on real nodes. One window starts a plan, and the window of another node follows
// and ends it. Also tests the retirement of computers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { go, setUpPanel } from "../support/harness.mjs";
import {
  findAgent,
  join,
  LONG_DURATION_MS,
  TIMEOUT_MS,
  waitForLeader,
  waitUntil,
} from "../support/seed.mjs";

const AGENTS = 8;

const { withCluster } = setUpPanel();

test("agents of a full node move to one that joined, as planned in the panel", async () => {
  await withCluster({}, async ({ cluster, openWindow }) => {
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
    await waitUntil(
      "kitchen has joined, and runs no agent",
      async () =>
        (await countAgents(kitchen)) === 0 &&
        (await countAgents(studio)) === AGENTS,
    );

    const studioWindow = await openWindow(studio);
    const kitchenWindow = await openWindow(kitchen);
    const paneOf = ({ page }) =>
      page.getByRole("complementary", { name: "Cluster Rebalance" });
    for (const { page } of [studioWindow, kitchenWindow])
      await go(page, "#/computers?show=rebalance");
    const pane = paneOf(studioWindow);
    await pane.getByText("4 agents would move").waitFor();
    await pane.getByText(/studio has 8 agents, kitchen has 0/).waitFor();
    // The second move must not start, however slow the machine is.
    await studioWindow.page.route(
      "**/rebalance.start",
      (route) =>
        route.continue({
          postData: {
            ...route.request().postDataJSON(),
            interval_ms: LONG_DURATION_MS,
          },
        }),
      { times: 1 },
    );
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
    }
    await expect.poll(() => countAgents(kitchen)).toBe(AGENTS / 2);
  });
});

test("another computer and then this one are retired without a loss", async () => {
  // A poll of the steps may meet the moment of the removal.
  await withCluster(
    { expected: /status of [45]/ },
    async ({ cluster, openWindow }) => {
      const [garage, attic, cellar] = await Promise.all(
        ["garage", "attic", "cellar"].map((name) => cluster.start(name)),
      );
      await waitForLeader(garage);
      await garage.call("node.programs", { programs: "cluster" });
      // The data is older than the cluster, so its history begins on one computer.
      const command = [
        "sh",
        "-c",
        'echo "$$" >>"$COVEY_DATA/log"; exec sleep 600',
      ];
      const runtime = { kind: "program", command, stdio: "log" };
      const readSnapshots = async (node, name) =>
        (await node.call("data.history", { name })).snapshots;
      for (const name of ["diary", "old-notes"]) {
        const spec = { name, runtime, data: {} };
        await garage.call("agent.start", { spec, pin: garage.id });
        await waitUntil(
          `${name} has a snapshot`,
          async () => (await readSnapshots(garage, name)).length > 0,
        );
      }
      await garage.call("agent.remove", { name: "old-notes" });
      for (const node of [attic, cellar]) {
        await join(garage, node, node === attic ? "worker" : "admin");
        await node.call("node.programs", { programs: "cluster" });
      }
      const [firstSnapshot] = await readSnapshots(garage, "diary");
      const { page } = await openWindow(garage);
      page.setDefaultTimeout(2 * TIMEOUT_MS);
      const dialog = page.getByRole("dialog");
      async function openRetirement({ name }) {
        await go(page, "#/computers");
        await page.getByRole("row", { name: new RegExp(name) }).click();
        await page.getByRole("button", { name: `Retire ${name}…` }).click();
        await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
      }
      async function retire({ name }) {
        await dialog.getByRole("button", { name: `Retire ${name}` }).click();
        await dialog
          .getByRole("heading", { name: `${name} is retired` })
          .waitFor();
        await dialog.getByRole("button", { name: "Done" }).click();
      }

      await openRetirement(cellar);
      await retire(cellar);
      const retired = await openWindow(cellar);
      await retired.page
        .getByRole("heading", { name: "This computer is retired" })
        .waitFor();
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
      await page.close();
      await garage.kill();
      await waitUntil(
        "attic is alone, and runs the agent",
        async () =>
          (await attic.call("node.list")).length === 1 &&
          (await findAgent(attic, "diary"))?.phase === "running",
      );
      const kept = await readSnapshots(attic, "diary");
      assert.ok(kept.some(({ id }) => id === firstSnapshot.id));
      assert.notDeepEqual(await readSnapshots(attic, "old-notes"), []);
    },
  );
});
