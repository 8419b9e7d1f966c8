// Tests actions on real nodes: agents, logs, members, events and settings.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import * as consumers from "node:stream/consumers";
import { test } from "node:test";

import { dropText } from "../support/drop.mjs";
import { eventually, expect } from "../support/expect.mjs";
import { chooseProgram } from "../support/forms.mjs";
import { expectAccessible, setUpPanel } from "../support/harness.mjs";
import { review } from "../support/review.mjs";
import {
  findAgent,
  moveAgent,
  pythonRuntime,
  waitUntil,
  withAgents,
} from "../support/seed.mjs";

/** Logs a variable, and the length of a secret. */
const BOT = `import os, time
print(os.environ["CITY"], len(os.environ["BOT_TOKEN"]), flush=True)
time.sleep(900)
`;

/** Writes the parameter of each call to its log. */
const LOGGER = `import json, sys
for line in sys.stdin:
    message = json.loads(line)
    if message["method"] == "shutdown":
        break
    if message["method"] == "log":
        print(message["params"]["text"], file=sys.stderr, flush=True)
    if "id" in message:
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": {}}), flush=True)
`;

const { real } = setUpPanel();

test("admin changes the role of a member and undoes it, but not while observing", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, go }) => {
    await go("#/computers?view=membership");
    const { name, id } = other;
    await page.getByLabel(`Role of ${name}`).selectOption("worker");
    await page.getByText(`${name} has the role Worker`).waitFor();
    const readRole = async () =>
      (await node.call("node.list", {})).find((row) => row.id === id).role;
    await expect.poll(readRole).toEqual("worker");
    await page.getByRole("button", { name: "Undo" }).click();
    await page.getByText(`${name} has the role Admin`).waitFor();
    await expect.poll(readRole).toEqual("admin");

    await page.keyboard.press("Control+k");
    await page.keyboard.type("observe only");
    await page.keyboard.press("Enter");
    const createButton = page.getByRole("button", { name: "Create invite" });
    await createButton.click({ force: true });
    await page.getByText("This panel only observes.").waitFor();
    assert.equal((await node.call("pairing.get")).invites.length, 0);
    await page.getByRole("button", { name: "Observe only" }).click();
    await page.getByLabel(`Role of ${name}`).waitFor();
  });
});

test("dropped program starts on the chosen node, and its errors are shown", async () => {
  await real(
    { nodes: 2, expected: /status of [45]/ },
    async ({ page, node, other, go }) => {
      await go("#/agents");
      await page
        .getByRole("button", { name: "Start an agent" })
        .first()
        .click();
      await chooseProgram(page);
      await page.getByLabel("Name").fill("Greeter");
      await page.getByRole("button", { name: "Start Greeter" }).click();
      await page.getByText("Use a–z, 0–9").waitFor();
      await page.getByLabel("Name").fill("greeter");
      await page.getByLabel("Run on").selectOption({ label: "brisk-heron" });
      await page.getByText("will run on brisk-heron").waitFor();
      await page.getByRole("button", { name: "Start greeter" }).click();
      await page.getByRole("heading", { name: "greeter", level: 1 }).waitFor();
      await page.locator("main .state", { hasText: "Running" }).waitFor();

      const agent = await findAgent(node, "greeter");
      assert.equal(agent.pin, other.id);
      assert.deepEqual(agent.runtime.command, ["python3", "agent.py"]);
      const { runtime } = await node.call("agent.spec", { name: "greeter" });
      assert.match(
        Buffer.from(runtime.files[0].contents, "base64").toString(),
        /"greet"/,
      );

      await page.getByRole("button", { name: "Try it" }).click();
      await page.getByLabel("Method").fill("greet");
      await page.getByLabel("Parameters (JSON)").fill('{ "name": "you" }');
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText("answered by brisk-heron in").waitFor();
      await page
        .locator("main pre", { hasText: "Hello, you" })
        .first()
        .waitFor();

      await page.getByLabel("Method").fill("fail");
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText("fail failed: no such method").waitFor();
    },
  );
});

test("tool of an MCP server has a form, and assistants get their configuration", async () => {
  await real({ seed: withAgents("dice") }, async ({ page, go }) => {
    await go("#/agents/dice?tab=try");
    await page
      .getByLabel("dice", { exact: true })
      .and(page.locator(":not([type=checkbox])"))
      .fill("2");
    await page.getByLabel("sides (optional)").fill("2");
    await page.getByRole("button", { name: "Run", exact: true }).click();
    await page.locator("pre", { hasText: /\b[12] [12]\b/ }).waitFor();
    await page.getByText("claude mcp add covey -- covey mcp dice").waitFor();
    await page.getByText("Choose tools of dice").click();
    await page.getByRole("checkbox", { name: "where" }).uncheck();
    await page.getByText("covey mcp dice:roll").waitFor();
  });
});

test("key of an assistant opens the chosen server until it is revoked", async () => {
  await real({ seed: withAgents("dice") }, async ({ page, node, go }) => {
    await go("#/models");
    await page.getByRole("button", { name: "Connect…" }).click();
    const dialog = page.getByRole("dialog", { name: "Connect an assistant" });
    await dialog.getByRole("checkbox", { name: "dice", exact: true }).check();
    await dialog.getByText("With a key").click();
    await dialog.getByLabel("Name of the assistant").fill("My editor");
    await review(page, "assistant-scope");
    await dialog.getByRole("button", { name: "Create key" }).click();
    await dialog.getByText("Copy the key of my-editor now").waitFor();
    const [{ scope }] = await node.call("assistant.keys", {});
    assert.deepEqual(scope.grants, [{ agent: "dice", tool: null }]);

    await dialog.getByRole("button", { name: "Close" }).click();
    const keys = page.getByRole("list", { name: "Keys of assistants" });
    await keys.getByText("my-editor", { exact: true }).waitFor();
    await review(page, "assistant-keys", keys);
    await keys.getByRole("button", { name: "Revoke…" }).click();
    await page
      .getByRole("button", { name: "Revoke the key of my-editor" })
      .click();
    await page.getByText("Key of my-editor revoked").first().waitFor();
    assert.deepEqual(await node.call("assistant.keys", {}), []);
  });
});

test("log is searched, and names the computers that wrote it", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, go }) => {
    const spec = { name: "logger", runtime: pythonRuntime(LOGGER) };
    await node.call("agent.start", { spec, pin: node.id });
    for (const [host, text] of [
      [node, "refused at first"],
      [other, "\x1b[32maccepted at last\x1b[0m"],
    ]) {
      await moveAgent(node, "logger", host);
      await node.call("agent.call", {
        name: "logger",
        method: "log",
        params: { text },
      });
    }
    await go("#/agents/logger?tab=logs");
    const log = page.getByRole("log");
    await log.getByText("refused at first").waitFor();
    await log.getByText(other.name, { exact: true }).first().waitFor();

    await log.getByText("accepted at last").waitFor();
    await page.getByLabel("Search the log of logger").fill("REFUSED");
    await page.keyboard.press("Enter");
    await log.getByText("accepted at last").waitFor({ state: "detached" });
    await log.getByText("refused at first").waitFor();
    await page.getByRole("button", { name: "Show latest" }).click();
    await log.getByText("accepted at last", { exact: true }).waitFor();

    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Download" }).click();
    const chunks = await (await (await download).createReadStream()).toArray();
    assert.match(chunks.join(""), /refused at first\n.* accepted at last\n/s);

    await page.getByLabel("Run", { exact: true }).selectOption({ index: 1 });
    await log.getByText("refused at first").waitFor({ state: "detached" });
    await log.getByText("accepted at last").waitFor();
  });
});

test("log of another computer is searched, and its level is changed", async () => {
  await real({ nodes: 2 }, async ({ page, other, go }) => {
    const { id, name } = other;
    await go(`#/computers/${id}`);
    await page.getByRole("button", { name: "Log", exact: true }).click();
    const log = page.getByRole("log");
    const lines = log.locator(".line");
    const { time, matches } = await eventually(async () => {
      // The time of the oldest line occurs in no later line.
      const texts = await lines.allTextContents();
      const [time] = /\d\d:\d\d:\d\d\.\d+/.exec(texts[0]);
      const matches = texts.filter((text) => text.includes(time));
      assert.ok(matches.length < texts.length);
      return { time, matches };
    });

    await page.getByLabel(`Search the log of ${name}`).fill(time);
    await page.keyboard.press("Enter");

    await expect(lines).toHaveText(matches);
    await page.getByLabel("Log level").selectOption("debug");
    await page.getByText(`${name} logs from level debug on`).waitFor();
  });
});

test("dismissed problem becomes a notice", async () => {
  await real({}, async ({ page, node, go }) => {
    const setRules = (value) =>
      node.call("setting.change", {
        changes: [{ key: "alerts.rules", target: "cluster", value }],
      });
    const waitForSeverity = (expected) =>
      waitUntil(`the problem is a ${expected}`, async () => {
        const { problems } = await node.call("status.get");
        return problems.some(
          ({ kind, text, severity }) =>
            kind === "threshold" &&
            /probe/i.test(text) &&
            severity === expected,
        );
      });
    await setRules(`probe: node ${node.name} memory > 0 for 1s`);
    await waitForSeverity("warning");
    await go("#/");

    await page
      .getByRole("region", { name: "Health" })
      .getByRole("listitem")
      .filter({ hasText: "probe" })
      .getByRole("button", { name: "Dismiss" })
      .click();

    await waitForSeverity("notice");
  });
});

test("agent shows the calls of its methods, and its state on request", async () => {
  await real({ seed: withAgents("counter-1") }, async ({ page, node, go }) => {
    const call = { name: "counter-1", method: "add", params: { by: 4_812 } };
    await node.call("agent.call", call);
    await go("#/agents/counter-1");
    const methods = page.getByRole("table", { name: "Methods" });
    await methods.getByRole("rowheader", { name: "add" }).waitFor();
    await go("#/agents/counter-1?tab=try");
    await page.getByRole("button", { name: "Read state" }).click();
    await page.getByText(/"\w+": 4812\b|^4812$/).waitFor();
  });
});

test("agent is stopped, resumed, moved, and removed only after its name is typed", async () => {
  await real(
    { nodes: 2, seed: withAgents("echo-0"), expected: /status of 404/ },
    async ({ page, node, go }) => {
      await go("#/agents/echo-0");
      await page.getByRole("button", { name: "Stop", exact: true }).click();
      await page.getByRole("button", { name: "Stop echo-0" }).click();
      await page.locator("main .state", { hasText: "Stopped" }).waitFor();
      await page.getByRole("button", { name: "Undo" }).click();
      await page.locator("main .state", { hasText: "Running" }).waitFor();

      await page.getByRole("button", { name: "Move…", exact: true }).click();
      await page
        .getByLabel("Run echo-0 on")
        .selectOption({ label: "brisk-heron" });
      await page.getByRole("button", { name: "Move echo-0" }).click();
      await page.locator("main .state", { hasText: "brisk-heron" }).waitFor();

      await page.getByRole("button", { name: "More actions" }).click();
      await page.getByRole("button", { name: "Remove…" }).click();
      await page.getByRole("button", { name: "Remove echo-0" }).click();
      assert.ok(
        await findAgent(node, "echo-0"),
        "a click alone must not remove it",
      );
      await page.getByLabel("Type echo-0 to confirm").fill("echo-0");
      await page.getByRole("button", { name: "Remove echo-0" }).click();
      await page.waitForURL(/#\/agents$/);
      await waitUntil(
        "echo-0 is gone",
        async () => !(await findAgent(node, "echo-0")),
      );
      await page
        .getByText("Just removed:")
        .getByRole("link", { name: "echo-0" })
        .waitFor();
    },
  );
});

test("frozen placement is shown in the top bar, which ends it", async () => {
  await real({}, async ({ page, node }) => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("freeze");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Placement frozen" }).click();
    await page.getByText("Placement resumed").waitFor();
    assert.equal((await node.call("status.get")).frozen, undefined);
  });
});

test("bot starts with a variable and a secret, which is changed and reverted", async () => {
  await real({}, async ({ page, node, go }) => {
    const dialog = page.getByRole("dialog");
    const waitForLog = async (text) => {
      await go("#/agents/bot?tab=logs");
      await page.getByText(text).first().waitFor();
    };
    await dropText(page, "bot.py", BOT);
    await dialog.getByRole("button", { name: "Add a variable" }).click();
    await dialog.getByLabel("Variable", { exact: true }).fill("CITY");
    await dialog.getByLabel("Value", { exact: true }).fill("Bern");
    await dialog.getByRole("button", { name: "Add a secret" }).click();
    await dialog.getByLabel("Secret", { exact: true }).fill("BOT_TOKEN");
    await dialog.getByLabel("Secret value").fill("first-token");
    await dialog.getByRole("button", { name: "Start bot" }).click();
    await dialog.waitFor({ state: "detached" });
    await waitForLog("Bern 11");

    await go("#/settings?tab=secrets");
    const row = page.getByRole("listitem", { name: "BOT_TOKEN" });
    await row.getByRole("link", { name: "bot" }).waitFor();
    await row.getByRole("button", { name: "Change" }).click();
    await dialog.getByLabel("New value").fill("the-second-token");
    await expectAccessible(page);
    await expect
      .poll(() => page.content())
      .not.toMatch(/first-token|second-token/);
    await dialog.getByRole("button", { name: "Save" }).click();
    await dialog.getByRole("button", { name: "Restart bot" }).click();
    await waitForLog("Bern 16");

    await go("#/settings?tab=secrets");
    await row.getByRole("button", { name: "Revert" }).click();
    await page.getByRole("button", { name: "Revert BOT_TOKEN" }).click();
    await page.getByText("BOT_TOKEN reverted").first().waitFor();
    await node.covey("restart", "bot");
    await go("#/agents/bot?tab=logs");
    await expect(page.getByText("Bern 11")).toHaveCount(2);
  });
});

test("edit lists its changes, and replaces the agent with them", async () => {
  await real({ seed: withAgents("planner-3") }, async ({ page, node, go }) => {
    await go("#/agents/planner-3?tab=settings");
    await page.getByText("one copy, on any computer").waitFor();
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    const dialog = page.getByRole("dialog", { name: "Edit planner-3" });
    await dialog.getByText("More options").click();
    await dialog.getByLabel("Restart policy").selectOption("transient");
    await dialog
      .getByRole("region", { name: "Changes" })
      .getByText("always → on failure")
      .waitFor();
    await dialog.getByRole("button", { name: "Apply 1 change" }).click();
    await dialog.waitFor({ state: "detached" });
    const { restart } = await node.call("agent.spec", { name: "planner-3" });
    assert.equal(restart.policy, "transient");
  });
});

test("marked agents are stopped together, and a failure shows its cause", async () => {
  await real(
    { seed: withAgents("counter-1", "echo-4"), expected: /status of 4/ },
    async ({ page, node, go }) => {
      await go("#/agents");
      for (const name of ["counter-1", "echo-4"])
        await page.getByLabel(`Mark ${name}`, { exact: true }).check();
      // The node does not know the first agent, as if it had been removed a moment ago.
      await page.route("**/agent.stop", (route) =>
        route.continue({
          postData: route.request().postData().replace("counter-1", "gone"),
        }),
      );
      await page
        .getByRole("region", { name: "Marked agents" })
        .getByRole("button", { name: "Stop", exact: true })
        .click();
      await page.getByRole("button", { name: "Stop 2 agents" }).click();
      const progress = page.getByRole("region", { name: "Progress" });
      await progress.getByText("1 of 2 agents done, 1 failed").waitFor();
      await progress.getByText("There is no agent gone").waitFor();
      assert.equal((await findAgent(node, "echo-4")).should_run, false);
    },
  );
});

test("invite is shown once with its link, and revoked", async () => {
  await real({}, async ({ page, go }) => {
    await go("#/computers?view=membership");
    await page.getByRole("button", { name: "Create invite" }).click();
    await page.getByText(/^covey:\/\/join\//).waitFor();
    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Save as file" }).click();
    const fileText = await readFile(await (await download).path(), "utf8");
    assert.match(fileText, /^covey:\/\/join\/\S+\n$/);
    await page.getByRole("button", { name: /^Revoke invite/ }).click();
    await page
      .getByRole("button", { name: /^Revoke invite/ })
      .waitFor({ state: "detached" });
    const link = page.getByText(/^covey:\/\/join\//);
    await expect(link, "the revoked link is hidden").toHaveCount(0);

    await page.getByRole("button", { name: "Create invite" }).click();
    await link.waitFor();
    await page.getByLabel("Admits").selectOption("Any number (join key)");
    await page.getByRole("button", { name: "Create join key" }).click();
    const keyRow = page.getByText(/Join key for any number of\s+workers/);
    await keyRow.waitFor();
    await review(
      page,
      "join-key",
      page.getByRole("region", { name: "Invites" }),
    );
    await page.getByRole("button", { name: "Revoke all…" }).click();
    await page.getByRole("button", { name: "Revoke all", exact: true }).click();
    await keyRow.waitFor({ state: "detached" });
  });
});

test("events of a correlation are one click away", async () => {
  await real({}, async ({ page, node, go }) => {
    const events = [
      ["shop.order.placed", "order-7"],
      ["shop.order.placed", "order-8"],
      ["shop.order.paid", "order-7"],
    ].map(([type, correlation]) => ({
      type,
      body: { paid: true },
      correlation,
    }));
    await node.call("event.append", { events });
    await go("#/activity");
    await page.getByRole("row", { name: /shop\.order\.paid/ }).click();
    await page.getByRole("link", { name: "Show all", exact: true }).click();

    await page.getByRole("status").getByText(/^2 of/).waitFor();
  });
});

test("setting is rejected with its bounds, changed, overridden, and rolled back", async () => {
  await real({ expected: /status of 4/ }, async ({ page, node, go }) => {
    const readVersion = async () => (await node.call("setting.list")).version;
    const initialVersion = await readVersion();
    await go("#/settings");
    await page.getByRole("searchbox", { name: "Search" }).fill("lock renewed");
    const row = page.locator('[data-key="locks.lease"]');
    await row.waitFor();
    await expect(page.locator("[data-key]")).toHaveCount(1);
    const value = row.getByRole("spinbutton", { name: "Lease of a lock" });
    const unit = row.getByLabel("Unit of");
    await value.fill("13");
    await unit.selectOption("hours");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await row.getByText("expected 1s to 12h").waitFor();
    assert.equal(await readVersion(), initialVersion);

    await value.fill("90");
    await unit.selectOption("seconds");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await page
      .locator('[data-key="locks.lease"][data-layer="cluster"]')
      .waitFor();
    const firstVersion = await readVersion();

    await value.fill("5");
    await unit.selectOption("minutes");
    await row.getByLabel("Applies to").selectOption("here");
    await row.getByRole("button", { name: "Save", exact: true }).click();
    await page
      .locator('[data-key="locks.lease"][data-layer="runtime"]')
      .waitFor();
    const key = "locks.lease";
    await node.call("setting.override", { changes: [{ key, value: null }] });
    await node.call("setting.change", {
      changes: [{ key, target: "cluster", value: "4m" }],
    });
    await page.getByRole("link", { name: "Advanced", exact: true }).click();
    await page.getByText("Changes", { exact: true }).click();
    await page.getByText("90 s → 4 min").waitFor();
    await page.getByRole("button", { name: "Roll back…" }).first().click();
    await page.getByRole("button", { name: "Roll back", exact: true }).click();
    await page.getByText("4 min → 90 s").waitFor();
    assert.deepEqual((await node.call("setting.history")).at(-1).kind, {
      rolled_back: { to: firstVersion },
    });
  });
});

test("address is added and tested, and is notified when a service fails", async (t) => {
  const bodies = [];
  const hook = createServer(async (request, response) => {
    bodies.push(await consumers.text(request));
    response.end();
  });
  await once(hook.listen(0, "127.0.0.1"), "listening");
  t.after(() => hook.close().closeAllConnections());
  const working = `http://127.0.0.1:${hook.address().port}/hook`;
  const broken = "http://127.0.0.1:1/hook";

  await real({}, async ({ page, node, go }) => {
    await go("#/settings?tab=notifications");
    await page.getByText("When Covey warns you").click();
    const delay = page.getByRole("spinbutton", {
      name: "Delay before a notification",
    });
    await delay.fill("1");
    await delay.press("Enter");
    await page.getByText("Delay before a notification: 1 s").waitFor();
    await page
      .getByRole("link", { name: "Notifications", exact: true })
      .click();
    await page.getByText("Discord, Gotify, webhook").click();
    const addresses = page.getByRole("list", { name: "Addresses" });
    // The path of an address is a secret, and is not shown.
    const shown = (url) => url.replace("/hook", "/…");
    const rowOf = (url) =>
      addresses.getByRole("listitem").filter({ hasText: shown(url) });
    for (const url of [working, broken]) {
      await page.getByLabel("Web address").fill(url);
      await page.getByRole("button", { name: "Add address" }).click();
      await rowOf(url).waitFor();
    }

    await page.getByRole("button", { name: "Send a test" }).click();
    await rowOf(working).getByText("Test delivered").waitFor();
    await rowOf(broken).getByText("Test not delivered").waitFor();
    await page.getByRole("button", { name: `Remove ${shown(broken)}` }).click();
    await rowOf(broken).waitFor({ state: "detached" });

    const runtime = { kind: "program", command: ["false"], stdio: "log" };
    await node.call("agent.start", { spec: { name: "shaky", runtime } });
    await waitUntil("the failure is notified", () =>
      bodies.some((body) => body.includes("shaky")),
    );
  });
});

test("owner narrows the readers of a secret, and is told to change it", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, go }) => {
    const name = "MAIL_TOKEN";
    await node.call("secret.set", { name, value: "first-token" });
    await waitUntil(`${other.name} reads the secret`, async () => {
      const secrets = await node.call("secret.list");
      return secrets
        .find((secret) => secret.name === name)
        .readers.includes(other.id);
    });
    await go("#/settings?tab=secrets");
    const row = page.getByRole("listitem", { name });
    await row.getByText("available to all admin computers").waitFor();

    await row.getByRole("button", { name: "Readers" }).click();
    const dialog = page.getByRole("dialog", { name: `Readers of ${name}` });
    await dialog.getByLabel("Who can read it").selectOption("only");
    await expect(
      dialog.getByRole("checkbox", { name: node.name }),
    ).toBeDisabled();
    await review(page, "secret-readers");
    await dialog.getByRole("button", { name: "Save" }).click();

    await row.getByText(`available to ${node.name}`).waitFor();
    await row
      .getByText(`Change it: ${other.name} may no longer read it`)
      .waitFor();
    await expectAccessible(page);
  });
});

test("program is confined to a folder, and its owner chooses who keeps its data", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, go }) => {
    await go("#/agents");
    await page.getByRole("button", { name: "Start an agent" }).first().click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("Program", { exact: true }).click();
    await dialog.getByLabel("Name", { exact: true }).fill("reader");
    await dialog.getByLabel("Command").fill("sleep 900");
    const confinement = dialog.getByLabel("Block access to my files");
    await confinement.check();
    await dialog.getByRole("button", { name: "Allow a folder" }).click();
    await dialog
      .getByLabel("Allowed folder 1", { exact: true })
      .fill("/usr/share");
    await review(page, "confinement", confinement);
    await dialog.getByText("Placement", { exact: true }).click();
    const keepers = dialog.getByLabel("Who may keep its snapshots and log");
    await keepers.selectOption("only");
    await dialog.getByRole("checkbox", { name: other.name }).check();
    await review(page, "keepers", keepers);

    await dialog.getByRole("button", { name: "Start reader" }).click();

    await page.getByRole("heading", { name: "reader", level: 1 }).waitFor();
    const { runtime, placement } = await node.call("agent.spec", {
      name: "reader",
    });
    assert.deepEqual(runtime.confinement.read, ["/usr/share"]);
    assert.deepEqual(placement.keepers, { only: [other.id] });
    await go("#/agents/reader?tab=settings");
    await page.getByText("Confined", { exact: true }).waitFor();
  });
});

test("versions of an agent show their difference, and the first one comes back", async () => {
  await real({}, async ({ page, node, cluster, go }) => {
    const modeFile = `${cluster.home}/mode`;
    const script = `echo "$MODE" > ${modeFile}; exec sleep 900`;
    const command = ["sh", "-c", script];
    await node.covey("start", "shop", "--env", "MODE=slow", "--", ...command);
    const runsIn = (mode) =>
      waitUntil(
        `shop runs in the mode ${mode}`,
        async () =>
          readFileSync(modeFile, "utf8") === `${mode}\n` &&
          (await findAgent(node, "shop"))?.phase === "running",
      );
    await runsIn("slow");
    await node.covey("agent", "set", "shop", "--env", "MODE=fast");
    await runsIn("fast");

    const version = (number) =>
      page.getByRole("listitem", { name: `Version ${number}` });

    await go("#/agents/shop?tab=versions");
    await version(2).getByText("In use").waitFor();
    await version(2).getByText("Variable MODE: slow → fast").waitFor();
    await version(1).getByRole("button", { name: "Roll back…" }).click();
    await page.getByRole("button", { name: "Roll back", exact: true }).click();

    await version(3).getByText("Variable MODE: fast → slow").waitFor();
    await runsIn("slow");
  });
});
