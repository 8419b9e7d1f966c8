// Tests the link to the node, live events, the doctor, guards and leases on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId } from "./replay/generate.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("phone shows the column of marks on request", async () => {
  await replay("three", { size: "phone" }, async ({ page, go }) => {
    await go("#/agents");
    const mark = page.getByLabel("Mark counter-1", { exact: true });
    await page
      .getByRole("gridcell", { name: "counter-1", exact: true })
      .waitFor();
    assert.equal(await mark.count(), 0);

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
    assert.equal(await events.getByText("late-2").count(), 0);
    await page
      .getByText("Events are kept for 30 d, at most 1.0 GiB.")
      .waitFor();
  });
});

test("lost link greys the page, and the panel reconnects by itself", async () => {
  await replay("three", {}, async ({ page, node, server }) => {
    server.drop();
    await page
      .getByRole("alert")
      .getByText("Lost connection to amber-otter.")
      .waitFor();
    await page.getByText(/Last update (just now|\d+ s ago)/).waitFor();
    // The headline must not claim that all is well.
    await page.getByText("No connection to amber-otter").waitFor();
    assert.equal(await page.getByRole("heading", { level: 1 }).count(), 0);
    emit(node, { kind: "agent_stop_requested", name: "came-later" });
    server.restart();
    await page
      .getByRole("alert")
      .waitFor({ state: "detached", timeout: 10_000 });
    await page.getByText("came-later").first().waitFor();
  });
});

test("panel whose first connection fails shows no age", async () => {
  await replay("three", { expected: /WebSocket/ }, async ({ page, server }) => {
    server.drop();
    await page.reload();
    const banner = page.getByRole("alert");
    await banner.getByText("Connecting…").waitFor();
    assert.doesNotMatch(await banner.innerText(), /Last update/);
  });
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
    };
    node.patch("status", "status", { problems: [problem], nodes_alive: 1 });

    await page.getByText("Does not reach brisk-heron and calm-lynx").waitFor();
    await page.getByText("This computer is cut off").waitFor();
    await page.getByText("amber-otter was cut off").waitFor();
    const text = await page.locator("body").innerText();
    assert.doesNotMatch(text, /\w offline|all online|no problems|in sync \d/i);
    await go("#/agents");
    await page.getByText("Cut off from the other computers").waitFor();
  });
});

test("another tab needs no token, and another browser is refused with advice", async () => {
  await replay("three", {}, async ({ page, server, go }) => {
    await go("#/agents");
    await page.getByRole("button", { name: "Page menu" }).click();
    const newTab = page.context().waitForEvent("page");
    await page.getByRole("button", { name: "Open in a new window" }).click();
    const otherTab = await newTab;
    await otherTab.getByText("You are at amber-otter").waitFor();

    const context = await page.context().browser().newContext();
    const barePage = await context.newPage();
    await barePage.goto(server.origin);
    await barePage.getByText("Access token missing or invalid.").waitFor();
    await context.close();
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

    await openBreaker.waitFor({ state: "detached" });
    await page.getByText(`Breaker of ${gate.name} reset`).waitFor();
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
      title: "Multicast is blocked on this machine",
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
      .getByText("Multicast is blocked on this machine")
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
    assert.equal(await page.locator('[data-verdict="fail"]').count(), 0);
    assert.equal(node.requestsOf("doctor.run").length, 2);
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
