// What a person does: let one in, start, call, stop, move and remove an agent, and lose the node.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { cutOff } from "./mock/problems.mjs";
import { SCENES } from "./mock/scenes.mjs";
import { joinPlan } from "./mock/world.mjs";
import { panel } from "./support/harness.mjs";

const at = panel();

test("join request is accepted beside its code, and the computer is listed", async () => {
  await at("request", {}, async ({ page, world }) => {
    await page.getByText("407 915").waitFor();
    await page.getByText("harbor · violet · anchor · meadow").waitFor();
    await page.getByRole("button", { name: "Accept quiet-falcon" }).click();
    await page.getByRole("row", { name: /quiet-falcon/ }).waitFor();
    assert.equal(world.nodes.at(-1).role, "admin", "there was only one");
    await page.getByText("407 915").waitFor({ state: "detached" });
  });
});

test("admin changes the role of a member and takes it back, but not while observing", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/computers?view=membership");
    const [, { name, id }] = world.nodes;
    await page.getByLabel(`Role of ${name}`).selectOption("admin");
    await page.getByText(`${name} has the role Admin`).waitFor();
    const role = () => world.nodes.find((node) => node.id === id).role;
    assert.equal(role(), "admin");
    await page.getByRole("button", { name: "Undo" }).click();
    await page.getByText(`${name} has the role Operator`).waitFor();
    assert.equal(role(), "operator");

    await page.keyboard.press("Control+k");
    await page.keyboard.type("observe only");
    await page.keyboard.press("Enter");
    const create = page.getByRole("button", { name: "Create invite" });
    await create.click({ force: true });
    await page.getByText("This panel only observes.").waitFor();
    assert.equal(world.pairing.invites.length, 0);
    await page.getByRole("button", { name: "Observe only" }).click();
    await page.getByLabel(`Role of ${name}`).waitFor();
  });
});

test("request that is put off stays on the page Computers", async () => {
  await at("request", {}, async ({ page, world, go }) => {
    await page.getByRole("button", { name: "Not now" }).click();
    await page.getByText("407 915").waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Undo" }).click();
    await page.getByRole("button", { name: "Not now" }).click();
    await page.getByText("407 915").waitFor({ state: "detached" });
    await go("#/computers");
    await page.getByText("407 915").waitFor();
    await page.getByRole("button", { name: "Decline" }).click();
    await page.getByText("407 915").waitFor({ state: "detached" });

    const [request] = SCENES.request().pairing.requests;
    const requests = ["a", "b", "c", "d"].map((node) => ({ ...request, node }));
    world.pairing = { ...world.pairing, requests };
    world.changed();
    await page.getByText("4 computers want to join").waitFor();
    const accept = page.getByRole("button", { name: /^Accept/ });
    assert.equal(await accept.count(), 0, "a flood is one card");
  });
});

test("program written in the panel is started on the chosen node and answers", async () => {
  await at("three", { expected: /409/ }, async ({ page, world, go }) => {
    await go("#/agents");
    await page.getByRole("button", { name: "Start an agent" }).click();
    await page.getByText("Python", { exact: true }).click();
    await page.getByLabel("Name").fill("Greeter");
    await page.getByRole("button", { name: "Start Greeter" }).click();
    await page.getByText("Use a–z, 0–9").waitFor();
    await page.getByLabel("Name").fill("greeter");
    await page.getByLabel("Run on").selectOption({ label: "brisk-heron" });
    await page.getByText("starting on brisk-heron").waitFor();
    await page.getByRole("button", { name: "Start greeter" }).click();
    await page.getByRole("heading", { name: "greeter", level: 1 }).waitFor();
    await page.locator("main .state", { hasText: "Running" }).waitFor();

    const agent = world.agents.get("greeter");
    assert.equal(agent.pin, world.nodes[1].id);
    assert.deepEqual(agent.runtime.command, ["python3", "agent.py"]);
    assert.match(
      Buffer.from(agent.runtime.files[0].contents, "base64").toString(),
      /"initialize"/,
    );

    await page.getByRole("button", { name: "Try it" }).click();
    await page.getByLabel("Method").fill("greet");
    await page.getByLabel("Parameters (JSON)").fill('{ "name": "you" }');
    await page.getByRole("button", { name: "Send" }).click();
    await page.getByText("answered by brisk-heron in").waitFor();
    await page.getByText('"name": "you"').first().waitFor();

    await page.getByLabel("Method").fill("fail");
    await page.getByRole("button", { name: "Send" }).click();
    await page.getByText('Its message is "no such method"').waitFor();
  });
});

test("tool of an MCP server has a form, and assistants get their configuration", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const program = { kind: "program", command: ["dice"], env: {}, files: [] };
    world.update("echo-0", { runtime: { ...program, stdio: "mcp" } });
    await go("#/agents/echo-0?tab=try");
    await page.getByLabel("dice (optional)").fill("2");
    await page.getByRole("button", { name: "Run", exact: true }).click();
    await page.getByText('"dice": 2').waitFor();
    await page.getByText("claude mcp add covey").waitFor();
  });
});

test("log is searched, and names the computers that wrote it", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const { node: home } = world.agents.get("echo-0");
    const { name, id } = world.nodes.find((node) => node.id !== home);
    world.log("echo-0", "refused at first");
    world.update("echo-0", { node: id });
    world.log("echo-0", "accepted at last");
    await go("#/agents/echo-0?tab=logs");
    const log = page.getByRole("log");
    await log.getByText("refused at first").waitFor();
    await log.getByText(name, { exact: true }).waitFor();

    await page.getByLabel("Search the log of echo-0").fill("REFUSED");
    await page.keyboard.press("Enter");
    await log.getByText("accepted at last").waitFor({ state: "detached" });
    await log.getByText("refused at first").waitFor();
    await page.getByRole("button", { name: "Show latest" }).click();
    await log.getByText("accepted at last").waitFor();
  });
});

test("log of another computer is searched, and its level is changed", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const [, { id, name }] = world.nodes;
    await go(`#/computers/${id}`);
    await page.getByRole("button", { name: "Log", exact: true }).click();
    const log = page.getByRole("log");
    await log.getByText("covey: listening").waitFor();
    await page.getByLabel(`Search the log of ${name}`).fill("No answer");
    await page.keyboard.press("Enter");
    await log.getByText("covey: listening").waitFor({ state: "detached" });
    await page.getByLabel("Log level").selectOption("debug");
    await page.getByText(`${name} logs from level debug on`).waitFor();
  });
});

test("agent shows the calls of its methods, and its state on request", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const handoff = { state: true, checkpoint_ms: 1_000 };
    world.specs.set("echo-0", { handoff });
    await go("#/agents/echo-0");
    const methods = page.getByRole("table", { name: "Methods" });
    await methods.getByRole("rowheader", { name: "add" }).waitFor();
    await go("#/agents/echo-0?tab=try");
    await page.getByRole("button", { name: "Read state" }).click();
    await page.getByText('"count": 4812').waitFor();
  });
});

test("agent is stopped, started again, moved, and removed only by its name", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/agents/echo-0");
    await page.getByRole("button", { name: "Stop", exact: true }).click();
    await page.getByRole("button", { name: "Stop echo-0" }).click();
    await page.locator("main .state", { hasText: "Stopped" }).waitFor();
    await page.getByRole("button", { name: "Undo" }).click();
    await page.locator("main .state", { hasText: "Running" }).waitFor();

    await page.getByRole("button", { name: "Move…", exact: true }).click();
    await page.getByLabel("Run echo-0 on").selectOption({ label: "calm-lynx" });
    await page.getByRole("button", { name: "Move echo-0" }).click();
    await page.locator("main .state", { hasText: "calm-lynx" }).waitFor();

    await page.getByRole("button", { name: "More actions" }).click();
    await page.getByRole("button", { name: "Remove…" }).click();
    await page.getByRole("button", { name: "Remove echo-0" }).click();
    assert.ok(world.agents.has("echo-0"), "a click alone must not remove it");
    await page.getByLabel("Type echo-0 to confirm").fill("echo-0");
    await page.getByRole("button", { name: "Remove echo-0" }).click();
    await page.getByRole("grid", { name: "Agents" }).waitFor();
    assert.ok(!world.agents.has("echo-0"));
    await page
      .getByText("Just removed:")
      .getByRole("link", { name: "echo-0" })
      .waitFor();
  });
});

test("frozen placement is shown in the top bar, which ends it", async () => {
  await at("three", {}, async ({ page, world }) => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("freeze");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Placement frozen" }).click();
    await page.getByText("Placement resumed").waitFor();
    assert.equal(world.frozen, undefined);
  });
});

test("edit lists its changes, and replaces the agent with them", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/agents/planner-3?tab=settings");
    await page.getByText("one copy, on any node").waitFor();
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    const dialog = page.getByRole("dialog", { name: "Edit planner-3" });
    await dialog.getByText("More options").click();
    await dialog.getByLabel("Restart policy").selectOption("transient");
    await dialog
      .getByRole("region", { name: "Changes" })
      .getByText("permanent → transient")
      .waitFor();
    await dialog.getByRole("button", { name: "Apply 1 change" }).click();
    await dialog.waitFor({ state: "detached" });
    const { spec, replace } = world.started.at(-1);
    assert.deepEqual([spec.restart.policy, replace], ["transient", true]);
  });
});

test("marked agents are stopped together, and one that fails says why", async () => {
  await at("three", { expected: /409/ }, async ({ page, world, go }) => {
    await go("#/agents");
    for (const name of ["counter-1", "echo-0"])
      await page.getByLabel(`Mark ${name}`, { exact: true }).check();
    // The page does not know yet that it is gone.
    world.agents.delete("counter-1");
    await page
      .getByRole("region", { name: "Marked agents" })
      .getByRole("button", { name: "Stop", exact: true })
      .click();
    await page.getByRole("button", { name: "Stop 2 agents" }).click();
    const progress = page.getByRole("region", { name: "Progress" });
    await progress.getByText("1 of 2 agents done, 1 failed").waitFor();
    await progress.getByText("There is no agent counter-1").waitFor();
    assert.equal(world.agents.get("echo-0").should_run, false);
  });
});

test("phone has room for marks once they are asked for", async () => {
  await at("three", { size: "phone" }, async ({ page, go }) => {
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

test("invite is shown once with its link, and taken back", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/computers?view=membership");
    await page.getByRole("button", { name: "Create invite" }).click();
    await page.getByText(/^covey:\/\/join\//).waitFor();
    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Save as file" }).click();
    const saved = await readFile(await (await download).path(), "utf8");
    assert.match(saved, /^covey:\/\/join\/\S+\n$/);
    await page.getByRole("button", { name: /^Revoke invite/ }).click();
    await page
      .getByRole("button", { name: /^Revoke invite/ })
      .waitFor({ state: "detached" });
    const link = page.getByText(/^covey:\/\/join\//);
    assert.equal(await link.count(), 0, "a revoked link admits nobody");
  });
});

test("events that come while paused are counted", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/activity");
    await page.getByRole("button", { name: "Pause" }).click();
    for (let i = 0; i < 3; i += 1)
      world.fact({ kind: "agent_start_requested", name: `late-${i}` });
    world.changed();
    await page.getByRole("button", { name: "Resume · +3" }).click();
    await page.getByText("late-2").first().waitFor();

    const lost = world.nodes[1];
    world.fact({ kind: "member_down", node: lost.id, cause: "silent" });
    world.changed();
    await page.getByLabel("Severity").selectOption("error");
    const events = page.getByRole("grid", { name: "Events" });
    await events.getByText(`${lost.name} went offline`).waitFor();
    assert.equal(await events.getByText("late-2").count(), 0);
    await page
      .getByText("Events are kept for 30 d, at most 1.0 GiB.")
      .waitFor();
  });
});

test("events that belong together are one click away, and can be saved", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    for (const [type, correlation] of [
      ["shop.order.placed", "order-7"],
      ["shop.order.placed", "order-8"],
      ["shop.order.paid", "order-7"],
    ])
      world.fact({ kind: "reported", type, body: { paid: true }, correlation });
    world.changed();
    await go("#/activity");
    await page.getByRole("row", { name: /shop\.order\.paid/ }).click();
    await page.getByRole("link", { name: "order-7" }).click();
    await page.getByRole("status").getByText(/^2 of/).waitFor();

    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Export NDJSON" }).click();

    const saved = await readFile(await (await download).path(), "utf8");
    const types = saved
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).fact.type);
    assert.deepEqual(types, ["shop.order.placed", "shop.order.paid"]);
  });
});

test("lost node greys the page, counts down, and the panel comes back by itself", async () => {
  await at("three", {}, async ({ page, world, node }) => {
    node.drop();
    await page
      .getByRole("alert")
      .getByText("Lost connection to amber-otter.")
      .waitFor();
    await page.getByText(/Last update (just now|\d+ s ago)/).waitFor();
    // Nothing beside it says that all is well.
    await page
      .getByRole("contentinfo")
      .filter({ hasText: "No connection to amber-otter" })
      .filter({ hasNotText: /In sync|problems/ })
      .waitFor();
    world.fact({ kind: "agent_start_requested", name: "came-later" });
    node.restart();
    await page
      .getByRole("alert")
      .waitFor({ state: "detached", timeout: 10_000 });
    await page.getByText("came-later").first().waitFor();
  });
});

test("computer that is cut off says so, and nothing else of the others", async () => {
  await at("three", {}, async ({ page, world }) => {
    const since = Date.now() - 12_000;
    for (const { id } of world.nodes.filter((node) => !node.this)) {
      world.setNode(id, { state: "down", since, link: null });
      world.fact({ kind: "member_down", node: id, cause: "silent" });
    }
    world.problems = [cutOff(world.self, since)];
    world.changed();

    const bar = page.getByRole("contentinfo");
    await bar.getByText("Cut off from the other computers").waitFor();
    await page.getByText("This computer is cut off").waitFor();
    await page.getByText("amber-otter was cut off").waitFor();
    const text = await page.locator("body").innerText();
    assert.doesNotMatch(text, /\w offline|all online|no problems|in sync \d/i);
  });
});

test("another tab needs no token, and a page of another browser says what to do", async () => {
  await at("three", {}, async ({ page, node, go }) => {
    await go("#/agents");
    await page.getByRole("button", { name: "Page menu" }).click();
    const opened = page.context().waitForEvent("page");
    await page.getByRole("button", { name: "Open in a new window" }).click();
    const other = await opened;
    await other.getByText("Connected to amber-otter").waitFor();

    const context = await page.context().browser().newContext();
    const bare = await context.newPage();
    await bare.goto(node.origin);
    await bare.getByText("Access token missing or invalid.").waitFor();
    await context.close();
  });
});

test("coordination shows who votes, and reports at once that too few are reachable", async () => {
  await at("trouble", {}, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    const status = page.getByRole("status").first();
    await status.getByText("Consensus: healthy").waitFor();
    const standings = await page
      .locator("[data-status]")
      .evaluateAll((rows) => rows.map((row) => row.dataset.status));
    assert.deepEqual(standings.toSorted(), [
      ...["leader", "learner", "learner", "learner"],
      ...["voter", "voter"],
    ]);
    await page.getByText("operator on brisk-heron").waitFor();
    const row = (name) => page.getByRole("row").filter({ hasText: name });
    await row("visits").getByText("Merged").waitFor();
    await row("note").getByText("Merged: keep all, 2 values").waitFor();
    await row("scratch").getByText("This node").waitFor();

    world.mute = true;

    await status.getByText("No quorum").waitFor();
    await status.getByText("1 of the 2 voters").waitFor();
  });
});

test("breaker that is open says who opened it, and is reset", async () => {
  await at("trouble", {}, async ({ page, go }) => {
    await go("#/settings?tab=developer");
    const open = page.locator('[data-breaker="open"]');
    await open.getByText("Calls from brisk-heron failed").waitFor();
    await page
      .locator('[data-rate="agent.call:*"]')
      .getByText("187 of 200")
      .waitFor();

    await page
      .getByRole("button", { name: "Reset the breaker of quoter" })
      .click();

    await open.waitFor({ state: "detached" });
    await page.getByText("Breaker of quoter reset").waitFor();
  });
});

test("setting is changed, refused with its bounds, waits, and is rolled back", async () => {
  await at("three", { expected: /409/ }, async ({ page, world, go }) => {
    await go("#/settings?tab=cluster");
    await page.getByRole("searchbox", { name: "Search" }).fill("lock renewal");
    const row = page.locator('[data-key="locks.lease"]');
    await row.waitFor();
    assert.equal(await page.locator("[data-key]").count(), 1);
    await row.getByRole("button", { name: "Change locks.lease" }).click();
    const value = row.getByLabel("Value");
    await value.fill("13h");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await row.getByText("expected 1s to 12h").waitFor();
    assert.equal(world.settings.version, 0);

    await value.fill("90s");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await page
      .locator('[data-key="locks.lease"][data-layer="cluster"]')
      .waitFor();
    const first = world.settings.version;

    world.mute = true;
    await row.getByRole("button", { name: "Change locks.lease" }).click();
    await row.getByLabel("Value").fill("2m");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await row.getByRole("button", { name: "Queue change" }).click();
    await page.getByText("locks.lease=2m", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Cancel locks.lease=2m" }).click();
    await page.getByText("Pending changes").waitFor({ state: "detached" });

    world.mute = false;
    await row.getByRole("button", { name: "Change locks.lease" }).click();
    await row.getByLabel("Applies to").selectOption("here");
    await row.getByLabel("Value").fill("5m");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await page
      .locator('[data-key="locks.lease"][data-layer="runtime"]')
      .waitFor();
    world.settings.here([{ key: "locks.lease", value: null }]);
    world.settings.change([
      { key: "locks.lease", target: "cluster", value: "4m" },
    ]);
    await page.getByText("90s → 4m").waitFor();
    await page.getByRole("button", { name: "Roll back…" }).click();
    await page.getByRole("button", { name: "Roll back", exact: true }).click();
    await row.getByText("90s", { exact: true }).waitFor();
    assert.deepEqual(world.settings.versions.at(-1).how, {
      rolled_back: { to: first },
    });
  });
});

test("doctor names what is wrong first, with what to do, and looks again when asked", async () => {
  await at("trouble", {}, async ({ page, world, go }) => {
    await go("#/computers");
    const first = page.locator("[data-check]").first();
    await first
      .getByText("Multicast is blocked on this machine")
      .waitFor({ state: "visible" });
    await first.getByText("sudo ufw allow 5353/udp").waitFor();
    await first
      .getByRole("button", { name: "Copy sudo ufw allow 5353/udp" })
      .waitFor();
    await page.locator('[data-source="dns"]', { hasText: "Failing" }).waitFor();
    assert.equal(world.examined, 1);

    world.doctor = {};
    await page.getByRole("button", { name: "Check now" }).click();
    await page.getByText("No network problems").waitFor();
    assert.equal(await page.locator('[data-verdict="fail"]').count(), 0);
    assert.equal(world.examined, 2);
  });
});

test("lone computer has a first step in every place, and its doctor calls nothing well untried", async () => {
  await at("alone", {}, async ({ page, go }) => {
    await go("#/computers?do=check");
    const firewall = page.locator('[data-check="firewall"]');
    await firewall.waitFor();
    assert.equal(await firewall.getAttribute("data-verdict"), "unknown");
    await firewall.getByText("Skipped").waitFor({ state: "attached" });

    for (const [hash, step] of [
      ["#/", "Start an agent"],
      ["#/agents", "Start an agent"],
      ["#/computers", "Invite a computer"],
      ["#/sessions", "Start a session"],
      ["#/auctions", "Start an auction"],
      ["#/load?tab=tasks", "Submit"],
    ]) {
      await go(hash);
      await page.getByRole("button", { name: step }).first().waitFor();
    }
    // A link that the desktop opened joins nothing by itself.
    const link = "covey://join/abc?at=10.0.0.1:4700";
    await go(`#/computers?do=join&link=${encodeURIComponent(link)}`);
    const field = page.getByLabel("Invite link or address");
    assert.equal(await field.inputValue(), link);
    await page.getByRole("button", { name: "Join", exact: true }).click();
    const dialog = page.getByRole("dialog", {
      name: "Join the cluster at 10.0.0.1:4700?",
    });
    await dialog.getByRole("button", { name: "Cancel" }).click();
  });
});

test("computer with things of its own sees what becomes of them before it joins", async () => {
  await at("nearby", {}, async ({ page, world, go }) => {
    world.joinPlan = joinPlan("attic", {
      ...{ agents: ["planner"], counters: ["hits", "jobs"], events: 40 },
    });
    world.pairing.nearby = world.pairing.nearby.map((near) => ({
      ...near,
      offers: near.name === "studio-a",
    }));
    world.changed();
    await page.getByText("studio-a invites this computer").waitFor();
    const rows = page.getByRole("button", { name: /^Ask to join/ });
    assert.equal(await rows.count(), 2, "a row for each cluster");
    const ask = page.getByRole("button", { name: "Ask to join studio" });
    const dialog = page.getByRole("dialog");
    await ask.click();
    await dialog.getByText("Counters (2)").waitFor();
    await dialog.getByText("planner").waitFor();
    await dialog.getByRole("button", { name: "Cancel" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal(world.pairing.own_request, null);

    await ask.click();
    await dialog.getByRole("button", { name: "Join" }).click();
    await page.getByText("407 915").waitFor();
    assert.equal(
      world.pairing.own_request.name,
      "studio-a",
      "it admits others",
    );
    await page.getByRole("button", { name: "Codes match" }).click();
    await page.getByText("shows the same code: press Accept").waitFor();

    await go("#/computers");
    const invite = "covey://join/KEY?at=192.168.1.7:4700";
    await page.getByLabel("Open an invite file").setInputFiles({
      name: "covey-invite.txt",
      mimeType: "text/plain",
      buffer: Buffer.from(`${invite}\n`),
    });
    await page.getByRole("button", { name: "Join", exact: true }).click();
    await dialog.getByText("Counters (2)").waitFor();
  });
});

test("member adds computers that are alone, and joins another cluster only after it left", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.joinPlan = joinPlan("home", { others: 2 });
    world.pairing.nearby = SCENES.nearby().pairing.nearby;
    world.changed();
    await go("#/computers");
    for (let time = 0; time < 2; time += 1) {
      await page.getByRole("button", { name: "Connect a computer" }).click();
      await page.waitForFunction(() =>
        document.activeElement.ariaLabel?.startsWith("Add "),
      );
    }
    const add = page.getByRole("button", { name: "Add windy-crane" });
    await add.click();
    await page.getByText("Press Ask to join on windy-crane").waitFor();
    assert.equal(await add.getAttribute("aria-disabled"), null);
    await page.getByText("To join it, leave this cluster first.").waitFor();
    assert.equal(
      await page.getByRole("button", { name: /^Ask to join/ }).count(),
      0,
    );

    await page.getByText("Membership", { exact: true }).click();
    await page.getByRole("button", { name: "Leave cluster…" }).click();
    const dialog = page.getByRole("dialog", { name: "Leave home?" });
    await dialog.getByText("Other members (2)").waitFor();
    await dialog.getByRole("button", { name: "Leave" }).click();
    await page.getByText("Left the cluster").waitFor();
  });
});

test("what was left behind is shown and replayed, and what stands is said", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const row = {
      id: Date.now() - 3_600_000,
      cluster_name: "attic",
      others: 1,
      path: "/attic.json",
    };
    const hits = { name: "hits", scope: "cluster", value: "7", version: 3 };
    const visits = { name: "visits", scope: "global", value: "12", version: 4 };
    const group = {
      settings: [],
      counters: [hits],
      variables: [],
      decisions: [],
    };
    const archive = {
      group,
      state: { counters: [visits], variables: [] },
    };
    world.archives = [{ row, archive }];
    world.replayed = {
      restored: [{ kind: "counter", name: "visits" }],
      existing: [],
      conflicts: [
        {
          kind: "counter",
          name: "hits",
          archived: "7",
          existing: "9",
          reason: "it counts otherwise",
        },
      ],
    };
    await go("#/computers?view=membership");
    await page.getByText("1 other member").waitFor();
    await page.getByRole("button", { name: "Show archive of attic" }).click();
    const held = page.getByRole("table", { name: "Archive of attic" });
    await held.getByRole("row", { name: /visits.*12/ }).waitFor();

    await page
      .getByRole("button", { name: "Restore archive of attic" })
      .click();

    await page.getByText("1 restored, 0 already present, 1 conflict").waitFor();
    const conflicts = page.getByRole("list", {
      name: "Conflicts",
    });
    await conflicts.getByText("was 7, 9 here: it counts otherwise").waitFor();
  });
});

test("exclusive agent shows its token and until when its lease lasts", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const node = world.nodes[1].id;
    world.leases.set("planner-3", {
      ...{ node, token: 41, lease_ms: 9_000, remaining_ms: 8_000 },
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

test("rate is reset for the one who asks", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/settings?tab=developer");
    await page
      .getByRole("button", { name: "Reset the rate limit of agent.call:*" })
      .click();
    await page.getByText("Rate limit of agent.call:* reset").waitFor();
    assert.deepEqual(world.refilled, [
      { operation: "agent.call:*", actor: "operator" },
    ]);
  });
});

test("command that would lose data states the loss, and a person may force it", async () => {
  await at(
    "three",
    { expected: /status of 409/ },
    async ({ page, world, go }) => {
      const { name } = world.nodes[1];
      world.risks = [`The newest data of notes is only on ${name}`];
      await go("#/computers?view=membership");
      const dialog = page.getByRole("dialog", { name: /data is at risk/ });
      const remove = async () => {
        await page
          .getByRole("row", { name })
          .getByRole("button", { name: "Remove…" })
          .click();
        await page.getByLabel(`Type ${name} to confirm`).fill(name);
        await page.getByRole("button", { name: `Remove ${name}` }).click();
        await dialog.getByText(world.risks[0]).waitFor();
      };

      await remove();
      await dialog.getByRole("button", { name: "Cancel" }).click();
      await dialog.waitFor({ state: "detached" });
      assert.equal(world.nodes.length, 3);

      await remove();
      await dialog.getByRole("button", { name: "Go on anyway" }).click();
      await page.getByText(`${name} was removed from the cluster`).waitFor();
    },
  );
});
