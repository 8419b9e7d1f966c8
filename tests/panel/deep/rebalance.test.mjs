// Tests the rebalance on a recorded node: preview, progress in every window, failures and roles.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId } from "../replay/generate.mjs";
import { expect } from "../support/expect.mjs";
import {
  expectAccessible,
  pressSequence,
  setUpPanel,
  waitUntilSettled,
} from "../support/harness.mjs";

const { replay } = setUpPanel();
const PANE = "#/computers?show=rebalance";

const paneOf = (page) =>
  page.getByRole("complementary", { name: "Cluster Rebalance" });
const previewOf = (node) => node.replyTo("rebalance.preview");

/** Returns a plan of the recorded moves, of which the first are `done` and the next `failed`. */
function makePlan(
  node,
  { phase = "running", interval_ms = 500, done = 0, failed = 0 },
) {
  const moves = previewOf(node).moves.map((move, index) => {
    if (index < done) return { ...move, state: "done", error: null };
    return index < done + failed
      ? { ...move, state: "failed", error: "it gave no state within 10 s" }
      : { ...move, state: "waiting", error: null };
  });
  return { phase, interval_ms, started: Date.now(), moves };
}

/** Sets the plan of the node, and emits the event that makes pages read it. */
function setPlan(node, options = {}) {
  const plan = makePlan(node, options);
  node.stub("rebalance.get", plan);
  emit(node, {
    kind: "rebalance_set",
    phase: plan.phase,
    moves: plan.moves.length,
  });
}

test("rebalance is opened by button, key and palette, and Escape closes it", async () => {
  await replay("uneven", {}, async ({ page, go }) => {
    await go("#/computers");
    await page.getByRole("button", { name: "Rebalance", exact: true }).click();
    await paneOf(page).waitFor();
    await page.keyboard.press("Escape");
    await paneOf(page).waitFor({ state: "detached" });

    await go("#/activity");
    await pressSequence(page, "g", "b");
    await paneOf(page).waitFor();

    await go("#/");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("balance");
    await page.keyboard.press("Enter");
    await paneOf(page).waitFor();
    await page.waitForURL((url) => url.href.endsWith(PANE));
  });
});

test("preview lists each move with its reason, and the effect on each node", async () => {
  await replay("uneven", {}, async ({ page, node, go }) => {
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByText("6 agents would move").waitFor();
    const firstMove = pane
      .getByRole("list", { name: "Preview" })
      .getByRole("listitem")
      .first();
    await firstMove
      .getByRole("link", { name: previewOf(node).moves[0].name })
      .waitFor();
    await firstMove
      .getByText(/amber-otter.*to.*(brisk-heron|calm-lynx)/)
      .waitFor();
    await firstMove.getByText(/amber-otter has 9 agents, .* has 0/).waitFor();
    await pane.getByRole("row", { name: "amber-otter 9 3" }).waitFor();
    await pane.getByRole("row", { name: "calm-lynx 0 3" }).waitFor();
    await expectAccessible(page);
  });
});

test("preview is updated when a node accepts no more agents", async () => {
  await replay("uneven", {}, async ({ page, node, go }) => {
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByRole("row", { name: /^calm-lynx/ }).waitFor();
    const preview = previewOf(node);
    preview.moves = preview.moves.filter(({ to }) => to !== nodeId(2));
    node.patch("nodes", nodeId(2), {
      scheduling: { cordoned: true, leaving: false, drain: null },
    });
    await pane.getByRole("row", { name: /^calm-lynx/ }).waitFor({
      state: "detached",
    });
  });
});

test("preview without moves shows the reason: balanced, pinned, or alone", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByText("Already balanced").waitFor();
    await expect(pane.getByRole("button", { name: "Start…" })).toHaveCount(0);
  });
  await replay("uneven", {}, async ({ page, node, go }) => {
    const pinnedAgents = {
      node: nodeId(0),
      agents: 9,
      reason: "pinned to this computer",
    };
    Object.assign(previewOf(node), { moves: [], immovable: [pinnedAgents] });
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByText("No agent can move").waitFor();
    await pane.getByText("9 on amber-otter: pinned to this computer").waitFor();
  });
  await replay("alone", {}, async ({ page, go }) => {
    await go(PANE);
    await paneOf(page).getByText("This is the only computer.").waitFor();
  });
});

test("moves start at the chosen rate, and their progress is shown", async () => {
  await replay("uneven", {}, async ({ page, node, go }) => {
    node.stub("rebalance.start", ({ interval_ms }) =>
      setPlan(node, { interval_ms }),
    );
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByLabel("Rate").selectOption({ label: "1 per minute" });
    await pane.getByText("Takes at least 5 min.").waitFor();
    await pane.getByRole("button", { name: "Start…" }).click();
    const confirmation = page.getByRole("dialog", { name: "Move 6 agents" });
    await confirmation.getByText("6 agents move, 1 per minute.").waitFor();
    await confirmation.getByRole("button", { name: "Move 6 agents" }).click();

    await pane.getByText("0 of 6 moved").waitFor();
    assert.deepEqual(node.requestsOf("rebalance.start"), [
      { moves: previewOf(node).moves, interval_ms: 60_000 },
    ]);
    await pane.getByText(/Next in 0:\d\d, last in \d:\d\d\./).waitFor();
    await expect(pane.getByRole("button", { name: "Start…" })).toHaveCount(0);

    setPlan(node, { done: 3 });
    await pane.getByText("3 of 6 moved").waitFor();
    const list = pane.getByRole("list", { name: "Planned moves" });
    await expect(list.getByText("Moved", { exact: true })).toHaveCount(3);

    setPlan(node, { done: 6 });
    const lastPlan = pane.getByRole("region", { name: "Last rebalance" });
    await lastPlan.getByText("Finished").waitFor();
    await lastPlan.getByText("6 of 6 moved").waitFor();
    await expectAccessible(page);
  });
});

test("ended plan shows what has moved, failed and not started", async () => {
  await replay("uneven", {}, async ({ page, node, go }) => {
    const progress = { done: 3, failed: 1 };
    setPlan(node, progress);
    node.stub("rebalance.steer", () =>
      setPlan(node, { ...progress, phase: "aborted" }),
    );
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByText("3 of 6 moved").waitFor();
    await pane.getByText("1 failed", { exact: true }).waitFor();
    await pane.getByText("it gave no state within 10 s").waitFor();
    await pane.getByRole("button", { name: "End…" }).click();
    const confirmation = page.getByRole("dialog", { name: "End rebalance" });
    await confirmation.getByText("2 agents stay where they are").waitFor();
    await confirmation.getByRole("button", { name: "End rebalance" }).click();

    const lastPlan = pane.getByRole("region", { name: "Last rebalance" });
    await lastPlan.getByText("Ended early").waitFor();
    await lastPlan.getByText("1 failed, 2 not started").waitFor();
    assert.deepEqual(node.requestsOf("rebalance.steer"), [{ step: "abort" }]);
    // A new preview is offered.
    await pane.getByText(/\d agents would move/).waitFor();
  });
});

test("another window shows the moves on every page, and can pause them", async () => {
  await replay("uneven", {}, async ({ page, node, openWindow }) => {
    const secondWindow = await openWindow();
    const strip = secondWindow.page.getByRole("region", {
      name: "Planned moves",
    });
    await expect(strip).toHaveCount(0);
    node.stub("rebalance.steer", ({ step }) =>
      setPlan(node, {
        done: 2,
        phase: step === "pause" ? "paused" : "running",
      }),
    );
    setPlan(node);
    await strip.getByText("0 of 6 moved").waitFor();
    setPlan(node, { done: 2 });
    await strip.getByText("2 of 6 moved").waitFor();
    await page.getByText("2 of 6 moved").waitFor();

    await secondWindow.page.keyboard.press("Control+k");
    await secondWindow.page.keyboard.type("pause rebalance");
    await secondWindow.page.keyboard.press("Enter");
    await strip.getByText("Rebalance paused").waitFor();
    await page.getByText("Rebalance paused").waitFor();
    await strip.getByRole("link", { name: "Show moves" }).click();
    await paneOf(secondWindow.page)
      .getByRole("button", { name: "Resume" })
      .click();
    await page.getByText("Rebalance running").waitFor();
    setPlan(node, { done: 6 });
    await page
      .getByRole("region", { name: "Planned moves" })
      .waitFor({ state: "detached" });
  });
});

test("observer sees preview and progress, and why it cannot change them", async () => {
  await replay("uneven", {}, async ({ page, node, go }) => {
    node.patch("status", "status", { role: "observer" });
    await go(PANE);
    const pane = paneOf(page);
    const reason = /Requires the role Admin/;
    const startButton = pane.getByRole("button", { name: "Start…" });
    await startButton.waitFor();
    await expect(startButton).toHaveAttribute("aria-disabled", "true");
    await pane.getByText(reason).waitFor();

    setPlan(node);
    await pane.getByText(/0 of \d+ moved/).waitFor();
    await pane.getByText(reason).waitFor();
    const pauseButton = pane.getByRole("button", { name: "Pause" });
    await expect(pauseButton).toHaveAttribute("aria-disabled", "true");
    await pauseButton.click({ force: true });
    assert.deepEqual(node.requestsOf("rebalance.steer"), []);
    await page.keyboard.press("Control+k");
    await page.keyboard.type("pause rebalance");
    await page.getByRole("dialog").getByText(reason).waitFor();
  });
});

test("failed preview shows the error, and can be retried", async () => {
  const expected = /409/;
  await replay("uneven", { expected }, async ({ page, node, go }) => {
    node.reject("rebalance.preview", { code: "unavailable" });
    await go(PANE);
    const pane = paneOf(page);
    await pane.getByRole("alert").getByText("Nothing was done.").waitFor();
    await waitUntilSettled(page);
    node.stub("rebalance.preview", previewOf(node));
    await pane.getByRole("button", { name: "Try again" }).click();
    await pane.getByText("6 agents would move").waitFor();
  });
});

test("plan that arrives after its event is still shown", async () => {
  await replay("uneven", {}, async ({ page, node }) => {
    const response = page.waitForResponse(/rebalance\.get$/);
    emit(node, { kind: "rebalance_set", phase: "running", moves: 6 });
    assert.equal(await (await response).json(), null);
    node.stub("rebalance.get", makePlan(node, {}));
    await page
      .getByRole("region", { name: "Planned moves" })
      .getByText("0 of 6 moved")
      .waitFor();
  });
});
