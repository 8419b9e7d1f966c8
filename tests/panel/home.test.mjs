// Tests the picture on Home on recorded nodes: takeovers and moves.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId, setAgents } from "./replay/generate.mjs";
import { expect } from "./support/expect.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";
import { findCard, findChip } from "./support/home.mjs";

const { replay } = setUpPanel();

/** Leaves the agent `site` alone on the second node, with a snapshot on the third. */
function keepSite(node) {
  const takeover = { node: nodeId(2), has_copy: true };
  setAgents(node, [
    { ...node.row("agents", "site"), node: nodeId(1), takeover },
  ]);
}

test("computer shows where its agents would go, and which have a copy there", async () => {
  await replay("three", {}, async ({ page, node }) => {
    keepSite(node);
    await findChip(page, "echo-0").waitFor({ state: "detached" });
    await findCard(page, "calm-lynx")
      .getByText("1 agent moves here if its computer fails")
      .click();
    await findChip(findCard(page, "calm-lynx"), "site", "Ready to take over")
      .getByText("has a copy")
      .waitFor();

    const card = findCard(page, "brisk-heron");
    await card.getByRole("link", { name: "brisk-heron" }).focus();

    await findChip(card, "site").getByText("would go to calm-lynx").waitFor();
  });
});

test("agent is moved by dragging and by keyboard, after a confirmation", async () => {
  await replay("three", {}, async ({ page, node }) => {
    keepSite(node);
    node.stub("agent.explain", { candidates: [] });
    node.stub("agent.spec", { placement: { strategy: "spread" } });
    node.stub("agent.move");
    const chip = findChip(findCard(page, "brisk-heron"), "site");
    const confirm = page
      .getByRole("dialog")
      .getByRole("button", { name: "Move site" });

    await findChip(page, "echo-0").waitFor({ state: "detached" });
    await chip.dragTo(findCard(page, "amber-otter"));
    await confirm.click();
    await page.getByText("Moving site to amber-otter").waitFor();
    await chip.getByRole("button", { name: "Move site" }).press("Enter");
    await confirm.press("Enter");
    await page.getByText("Moving site to calm-lynx").waitFor();

    const targets = node.requestsOf("agent.move").map(({ to }) => to);
    assert.deepEqual(targets, [nodeId(0), nodeId(2)]);
  });
});

test("move leaves a ghost and a story, and a sleeping computer can be woken", async () => {
  await replay(
    "three",
    { reducedMotion: "no-preference" },
    async ({ page, node }) => {
      keepSite(node);
      node.stub("node.wake");
      const [from, to] = [nodeId(1), nodeId(2)];
      node.patch("nodes", from, { state: "sleeping" });
      node.patch("agents", "site", { node: to });
      const move = {
        kind: "agent_moved",
        name: "site",
        from,
        to,
        downtime_ms: 400,
      };
      emit(node, move, { sentence: [{ node: from }, " went to sleep"] });

      const card = findCard(page, "brisk-heron");
      await findChip(card, "site", "Moved away")
        .getByText("moved in 0.4 s")
        .waitFor();
      await findChip(findCard(page, "calm-lynx"), "site").waitFor();
      await page
        .getByRole("status", { name: "Recent moves" })
        .getByText("brisk-heron went to sleep")
        .waitFor();
      await expect(card).not.toHaveText(/CPU/, { useInnerText: true });
      await expectAccessible(page);
      await card.getByRole("button", { name: "Wake" }).click();
      await page.getByText("Wake-up signal sent to brisk-heron").waitFor();
    },
  );
});

test("address for phones is whole on the screen of a phone", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [port] = node.row("agents", "site").ports;
    node.patch("agents", "site", { ports: [{ ...port, reach: "lan" }] });
    await page.setViewportSize({ width: 390, height: 844 });

    await go("#/agents/site");

    const link = page.getByRole("link", { name: "site.local:4703" });
    assert.ok(await link.evaluate((it) => it.scrollWidth <= it.clientWidth));
  });
});
