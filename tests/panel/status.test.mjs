// Tests the link to the node, its token, and the doctor on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId, setAgents } from "./replay/generate.mjs";
import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("lost link greys the page, and the panel reconnects by itself", async () => {
  // The panel may try to reconnect before the node is back.
  await replay(
    "three",
    { expected: /WebSocket/ },
    async ({ page, node, server }) => {
      server.drop();
      await page
        .getByRole("alert")
        .getByText("Lost connection to amber-otter.")
        .waitFor();
      await page.getByText(/Last update (just now|\d+ s ago)/).waitFor();
      // The headline must not claim that all is well.
      await page.getByText("No connection to amber-otter").waitFor();
      await expect(page.getByRole("heading", { level: 1 })).toHaveCount(0);
      emit(node, { kind: "agent_stop_requested", name: "came-later" });
      server.restart();
      await page.getByRole("alert").waitFor({ state: "detached" });
      await page.getByText("came-later").first().waitFor();
    },
  );
});

test("computer that is cut off shows that, and no status of the others", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const since = Date.now() - 12_000;
    for (const id of [1, 2].map(nodeId)) {
      node.patch("nodes", id, { state: "down", since, link: null });
      emit(node, { kind: "member_down", node: id, cause: "silent" });
    }
    const problem = {
      kind: "cut_off",
      subject: { node: nodeId(0) },
      severity: "critical",
      text: "This computer is cut off: no connection to any other",
      detail: "",
      since,
      remedies: [],
      affects: [],
    };
    node.patch("status", "status", { problems: [problem], nodes_alive: 1 });

    await page.getByText("Does not reach brisk-heron and calm-lynx").waitFor();
    await page.getByText("This computer is cut off").waitFor();
    await page.getByText("amber-otter was cut off").waitFor();
    await expect(page.locator("body")).not.toHaveText(
      /\w offline|all online|no problems|in sync \d/i,
      { useInnerText: true },
    );
    await go("#/agents");
    await page.getByText("Cut off from the other computers").waitFor();
  });
});

test("lost computer is one entry, and leaves the computers on a phone's first screen", async () => {
  await replay("three", {}, async ({ page, node }) => {
    // The browser's own bars leave this much of a screen that is 844 px high.
    await page.setViewportSize({ width: 390, height: 664 });
    const since = Date.now() - 60_000;
    const common = { since, rule: "node_lost", dismissed: false, affects: [] };
    const remedy = (label) => ({
      label,
      line: "covey status",
      action: { command: "open", arguments: { place: "#/agents" } },
      warning: null,
      snapshot_taken: null,
    });
    const consequences = Array.from({ length: 10 }, (_, i) => ({
      ...common,
      kind: "data_unprotected",
      subject: { agent: `app-${i}` },
      severity: "warning",
      text: `The newest data of app-${i} is only on amber-otter`,
      detail: "No other computer has a current snapshot.",
      remedies: [remedy("View placement")],
    }));
    const incident = {
      ...common,
      kind: "node_down",
      subject: { node: nodeId(2) },
      severity: "critical",
      text: "No connection to calm-lynx",
      detail:
        "9 agents moved to amber-otter. 9 agents lost at most the last 4 s of changes, unless calm-lynx kept running. Settings, sessions and auctions wait for calm-lynx. The backup needs calm-lynx. Check the power and network of calm-lynx, or start Covey there.",
      next: {
        text: "Unless calm-lynx answers, Covey tries to move app-9",
        at: Date.now() + 3_600_000,
      },
      remedies: [remedy("View calm-lynx")],
      consequences,
    };
    const moved = {
      ...node.row("agents", "site"),
      node: nodeId(0),
      takeover: null,
    };
    setAgents(
      node,
      consequences.map(({ subject: { agent } }) => ({
        ...moved,
        id: agent,
        name: agent,
      })),
    );
    node.patch("nodes", nodeId(2), { state: "down", since, link: null });
    node.patch("status", "status", {
      problems: [incident],
      headline: "10 agents are running, but 1 problem is open",
      summary:
        "2 computers are on, calm-lynx is unreachable. The newest data of 10 agents is on one computer only.",
    });

    const health = page.getByRole("region", { name: "Health" });
    await health.getByText(/tries to move app-9 in \d+/).waitFor();
    await expect(health.getByRole("listitem")).toHaveCount(1);
    const bar = await page.getByRole("navigation").boundingBox();
    for (const id of [0, 1, 2].map(nodeId)) {
      const { y, height } = await page
        .locator(`main [data-computer="${id}"]`)
        .last()
        .boundingBox();
      assert.ok(y + height <= bar.y, `a computer ends at ${y + height} px`);
    }

    await health.getByRole("button", { name: "Show 10 details" }).click();
    await expect(
      health.getByRole("button", { name: "View placement" }),
    ).toHaveCount(10);
  });
});

test("another tab needs no token, and another browser is refused with advice", async () => {
  await replay("three", {}, async ({ page, server, go }) => {
    await go("#/agents");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("new window");
    const newTab = page.context().waitForEvent("page");
    await page.getByRole("option", { name: /in a new window/ }).click();
    const otherTab = await newTab;
    await otherTab.getByText("You are at amber-otter").waitFor();

    const context = await page.context().browser().newContext();
    const barePage = await context.newPage();
    await barePage.goto(server.origin);
    await expect(
      barePage.getByText("Run covey open on this computer"),
    ).toBeVisible();
    await context.close();
  });
});

test("doctor lists the worst check first with its fix, and checks again on request", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const report = node.replyTo("doctor.run");
    const passedChecks = report.checks.map((check) => ({
      ...check,
      verdict: "ok",
    }));
    const failedCheck = {
      kind: "multicast",
      verdict: "fail",
      title: "Multicast is blocked on this computer",
      evidence: [],
      fix: "Let it pass the firewall: `sudo ufw allow 5353/udp`.",
    };
    const dns = { ...report.sources[0], kind: "dns", state: "failing" };
    node.stub("doctor.run", {
      verdict: "fail",
      checks: [
        ...passedChecks.filter(({ kind }) => kind !== "multicast"),
        failedCheck,
      ],
      sources: [dns],
    });
    await go("#/computers");
    const firstCheck = page.locator("[data-check]").first();
    await firstCheck
      .getByText("Multicast is blocked on this computer")
      .waitFor({ state: "visible" });
    await firstCheck.getByText("sudo ufw allow 5353/udp").waitFor();
    await firstCheck
      .getByRole("button", { name: "Copy sudo ufw allow 5353/udp" })
      .waitFor();
    await page.locator('[data-source="dns"]', { hasText: "Failing" }).waitFor();
    assert.equal(node.requestsOf("doctor.run").length, 1);

    node.stub("doctor.run", { ...report, verdict: "ok", checks: passedChecks });
    await page.getByRole("button", { name: "Check now" }).click();
    await page.getByText("No network problems").waitFor();
    await expect(page.locator('[data-verdict="fail"]')).toHaveCount(0);
    assert.equal(node.requestsOf("doctor.run").length, 2);
  });
});
