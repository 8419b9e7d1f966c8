// Tests placement on recorded nodes: timeline, failover preview and drain.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { expect } from "./support/expect.mjs";
import { pressSequence, setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();
const HEALTHY_NODE = `#/computers/${"00a4".repeat(16)}?view=list`;

/** Lets the agents of a node fail over to the first node, except for `stuckAgent`. */
function stubFailover(node, stuckAgent) {
  node.stub("node.what_if", (args) =>
    node
      .rows("agents")
      .filter((agent) => agent.node === args.node)
      .map(({ id }) =>
        id === stuckAgent
          ? { agent: id, to: null, waiting: ["no computer can run it"] }
          : { agent: id, to: nodeId(0), waiting: [] },
      ),
  );
}

test("timeline has a lane for each node, and gives the reason for a move", async () => {
  await replay("moves", {}, async ({ page, go }) => {
    await pressSequence(page, "g", "t");
    const chart = page.getByRole("group", {
      name: /^Placement of the last 15/,
    });
    await chart.waitFor();
    await expect(chart.locator(".lane")).toHaveCount(5);
    await chart
      .getByRole("link", { name: /^ticker-17 on amber-otter/ })
      .hover();
    await page
      .locator(".description")
      .getByText("Moved from calm-lynx: its computer went offline.")
      .waitFor();
    await chart
      .getByRole("link", {
        name: /^planner-3 on dusty-wren.*restarted 2 times/,
      })
      .waitFor();
    await chart
      .getByRole("link", { name: /^counter-4 on early-finch.*handed over/ })
      .waitFor();
    await expect(chart.locator(".shade")).toHaveCount(3);
    await go("#/activity?q=ticker-17");
    await expect(page.locator(".chart [data-stop]")).toHaveCount(2);
  });
});

test("agent that cannot be placed shows the reason in the list and on its page", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    const { candidates } = node.replyTo("agent.explain", { name: "renderer" });
    candidates
      .find(({ name }) => name === "brisk-heron")
      .excluded.unshift("accepts no new agents");
    await go("#/agents");
    await page
      .getByRole("row", { name: /renderer.*no computer can run it/ })
      .waitFor();
    await go("#/agents/renderer");
    const reasonCard = page.getByRole("region", { name: "Not running" });
    await reasonCard.getByText("no computer can run it").waitFor();
    await reasonCard
      .getByText("accepts no new agents; does not offer gpu")
      .waitFor();
  });
});

test("failover preview lists the targets, and agents that have none", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    stubFailover(node, "planner-3");
    const { link } = node.row("nodes", nodeId(3));
    const links = [
      { node: nodeId(0), state: "alive", link: { ...link, rtt_us: 1_400 } },
    ];
    node.stub("node.links", [{ node: nodeId(3), links }]);
    await go(HEALTHY_NODE);
    const forecast = page.getByRole("region", {
      name: "If dusty-wren were lost",
    });
    await forecast.getByText("1 of 5 agents could not move.").waitFor();
    await forecast.getByText("no computer can run it").waitFor();
    await forecast.getByRole("link", { name: "amber-otter" }).waitFor();
    await page
      .getByRole("region", { name: "Links to the others" })
      .getByRole("row", { name: /^amber-otter 1\.4\sms/ })
      .waitFor();
    await page.getByText("Direct and encrypted").waitFor();
  });
});

test("node is cordoned, drained after a preview, and uncordoned", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    const id = nodeId(3);
    const setDrain = (drain) =>
      node.patch("nodes", id, {
        scheduling: { cordoned: true, leaving: false, drain },
      });
    const makeDrain = (moved) => ({
      deadline: Date.now() + 300_000,
      remaining: 5 - moved,
      moved,
      failed: [],
    });
    stubFailover(node);
    node.stub("node.cordon", ({ on }) =>
      on ? setDrain(null) : node.patch("nodes", id, { scheduling: undefined }),
    );
    node.stub("node.drain", () => setDrain(makeDrain(0)));
    await go(HEALTHY_NODE);
    await page.getByRole("button", { name: "Take no new agents" }).click();
    await page
      .getByRole("button", { name: "Keep new agents off dusty-wren" })
      .click();
    await page.getByText("No new agents. Running agents stay.").waitFor();

    await page.getByRole("button", { name: "Move agents off…" }).click();
    await page
      .getByRole("dialog")
      .getByText("All 5 agents would move to 1 other computer.")
      .waitFor();
    await page.getByLabel("Deadline").selectOption({ label: "5 minutes" });
    await page.getByRole("button", { name: "Empty dusty-wren" }).click();
    await page.getByText("5 agents left, 0 moved.").waitFor();
    assert.deepEqual(node.requestsOf("node.drain"), [
      { node: id, deadline_ms: 300_000 },
    ]);

    setDrain(makeDrain(1));
    await page.getByText("4 agents left, 1 moved.").waitFor();
    await page.getByText("1 of 5").waitFor();

    await page.getByRole("button", { name: "Take agents again" }).click();
    await page
      .getByRole("button", { name: "Allow agents on dusty-wren" })
      .click();
    await page
      .getByRole("region", { name: "No new agents" })
      .waitFor({ state: "detached" });
    assert.deepEqual(node.requestsOf("node.cordon"), [
      { node: id, on: true },
      { node: id, on: false },
    ]);
  });
});
