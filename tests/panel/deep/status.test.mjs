// Tests live events, a failed first connection, guards and leases on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId } from "../replay/generate.mjs";
import { expect } from "../support/expect.mjs";
import { setUpPanel } from "../support/harness.mjs";

const { replay } = setUpPanel();

test("phone shows the column of marks on request", async () => {
  await replay("three", { size: "phone" }, async ({ page, go }) => {
    await go("#/agents");
    const mark = page.getByLabel("Mark counter-1", { exact: true });
    await page
      .getByRole("gridcell", { name: "counter-1", exact: true })
      .waitFor();
    await expect(mark).toHaveCount(0);

    await page.getByRole("button", { name: "Mark", exact: true }).click();
    await mark.check();
    await page.getByText("1 marked").waitFor();
  });
});

test("events that arrive during a pause are counted, and are filtered by severity", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    await go("#/activity");
    await page.getByRole("button", { name: "Pause" }).click();
    // Starts would be folded with the recorded starts of the last seconds; stops never are.
    for (let i = 0; i < 3; i += 1)
      emit(node, { kind: "agent_stop_requested", name: `late-${i}` });
    await page.getByRole("button", { name: "Resume · +3" }).click();
    await page.getByText("late-2").first().waitFor();

    await page.getByLabel("Severity").selectOption("error");
    const events = page.getByRole("grid", { name: "Events" });
    await events.getByText("calm-lynx was lost").first().waitFor();
    await expect(events.getByText("late-2")).toHaveCount(0);
    await page
      .getByText("Events are kept for 30 d, at most 1.0 GiB.")
      .waitFor();
  });
});

test("panel whose first connection fails shows no age", async () => {
  await replay("three", { expected: /WebSocket/ }, async ({ page, server }) => {
    server.drop();
    await page.reload();
    const banner = page.getByRole("alert");
    await banner.getByText("Connecting…").waitFor();
    await expect(banner).not.toHaveText(/Last update/, { useInnerText: true });
  });
});

test("open breaker names the node that opened it, and is reset", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const [gate] = node.replyTo("guard.get").gates;
    node.replyTo("guard.get").rates[0].remaining = 87;
    node.stub("guard.reset", () => {
      gate.breaker = { phase: "closed" };
      return { closed: [gate.name] };
    });
    await go("#/settings?tab=developer");
    const openBreaker = page.locator('[data-breaker="open"]');
    await openBreaker.getByText("Calls from brisk-heron failed").waitFor();
    await page
      .locator('[data-rate="agent.call:*"]')
      .getByText("87 of 100")
      .waitFor();

    await page
      .getByRole("button", { name: `Reset the breaker of ${gate.name}` })
      .click();

    await page.getByText(`Breaker of ${gate.name} reset`).waitFor();
    await openBreaker.waitFor({ state: "detached" });
  });
});

test("rate limit is reset for one caller", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.replyTo("guard.get").rates[0].full_ms = 1_300;
    node.stub("rate.reset");
    await go("#/settings?tab=developer");
    await page
      .getByRole("button", { name: "Reset the rate limit of agent.call:*" })
      .click();
    await page.getByText("Rate limit of agent.call:* reset").waitFor();
    assert.deepEqual(node.requestsOf("rate.reset"), [
      { operation: "agent.call:*", actor: "operator" },
    ]);
  });
});

test("exclusive agent shows its fencing token and its lease", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.stub("agent.lease", {
      node: nodeId(2),
      token: 41,
      lease_ms: 9_000,
      remaining_ms: 8_000,
    });
    await go("#/agents/planner-3");
    const lease = page.getByRole("heading", {
      name: "Exclusive lease",
    });
    await lease.waitFor();
    await page.getByText("unless renewed").waitFor();
    await page.locator("dd.number", { hasText: /^41$/ }).waitFor();
  });
});
