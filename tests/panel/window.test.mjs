// Tests the real window on a virtual display, with WebKit, the tray and the node.
//
// Run by `cargo xtask test`, or with a display and a session bus:
//   COVEY_DESKTOP=target/debug/covey-desktop xvfb-run dbus-run-session -- node --test window.test.mjs

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, describe, test } from "node:test";

import { Conversion } from "./support/conversion.mjs";
import { Desktop, runApp } from "./support/desktop.mjs";
import { dropScript } from "./support/drop.mjs";
import { until } from "./support/webdriver.mjs";

const resolve = (path) => new URL(`../../${path}`, import.meta.url).pathname;

describe("the window", () => {
  let desktop;
  beforeEach(async () => {
    desktop = await Desktop.make();
  });
  afterEach(() => desktop.end());

  test("shows the live node, and starts a dropped script and an imported file", async () => {
    const app = await desktop.open({ LANG: "C.UTF-8", LC_ALL: "" });
    const { name } = await desktop.call("status.get");

    await until("the panel names its node", async () =>
      (await app.text()).includes(name),
    );
    await app.clickButton("Agents", "a");
    await app.clickButton("Web service");
    await app.run(dropScript(resolve("tests/panel/support/hello.py")));
    await app.clickButton("Start hello");

    await until("the agent serves its page", async () =>
      (await desktop.visit("hello")).includes("Hello!"),
    );
    await until("the panel shows it", async () =>
      (await app.text()).includes("Running"),
    );
    assert.equal(await app.run("return navigator.language"), "en-US");

    const shows = (text) =>
      until(text, async () => (await app.text()).includes(text));
    await app.run(dropScript(resolve("examples/import/compose.yaml")));
    await shows("Covey starts the stack library.");
    await app.run(dropScript(resolve("examples/import/Procfile")));
    await shows("python3 -m http.server");
    await app.clickButton("Start 2 agents");
    await app.clickButton("Done");
    assert.match(await desktop.visit("web"), /Procfile/);

    await app.run('location.hash = "#/settings"');
    assert.equal(desktop.startsAtLogin(), false);
    await until("the switch is pressed", () =>
      app.run(`
        const switches = [...document.querySelectorAll(".toggle")];
        const autostart = switches.find((one) => one.innerText.includes("Start at login"));
        autostart?.querySelector("button").click();
        return autostart !== undefined;
      `),
    );
    await until("the app starts at login", () => desktop.startsAtLogin());

    await app.clickButton("Help for this page");
    await shows("For one computer");
    await until("the picture of the guide is loaded", () =>
      app.run('return document.querySelector("dialog img").naturalWidth > 0'),
    );
    await app.clickButton("Done");

    await app.clickButton("Search or command", "span");
    await app.run(`
      const field = document.querySelector("dialog input");
      field.value = "new window";
      field.dispatchEvent(new Event("input", { bubbles: true }));
    `);
    await app.clickButton("Open this page in a new window", "span");
    await until("two windows are open", () => desktop.windows() === 2);
  });

  test("comes back when its page dies, and the agents never stop", async () => {
    const app = await desktop.open();
    await until("the panel is shown", async () =>
      (await app.text()).includes("Home"),
    );
    await desktop.call("agent.start", {
      spec: { name: "counter", runtime: { kind: "builtin", agent: "counter" } },
    });
    const increment = () =>
      desktop.call("agent.call", {
        name: "counter",
        method: "add",
        params: { by: 1 },
      });
    await until("the agent answers", increment);
    const [firstPid] = desktop.pages();

    process.kill(firstPid, "SIGKILL");

    const { value } = await increment();
    await until("another page", () =>
      desktop.pages().some((pid) => pid !== firstPid),
    );
    assert.equal((await increment()).value, value + 1);
  });

  test("closed on a desktop without a tray, asks before it quits", async () => {
    const app = await desktop.open();
    await until("the panel is shown", async () =>
      (await app.text()).includes("Home"),
    );

    desktop.close();

    await app.switchToWindow("Quit");
    await until("the window gives the reason", async () =>
      (await app.text()).includes("no tray for Covey"),
    );
    await desktop.call("status.get");
    await app.clickAway("Quit Covey");
    await until("the node leaves gracefully", () => desktop.isGone());
  });

  test("closed on a desktop with a tray, hides, explains itself once, and comes back", async () => {
    await desktop.showTray();
    const window = { width: 1120, height: 700, maximized: false };
    desktop.writePreferences({ window });
    const app = await desktop.open();
    await until("the panel is shown", async () =>
      (await app.text()).includes("Home"),
    );
    assert.equal(desktop.windows(), 1);
    await until(
      "the page fills the window",
      async () => (await app.run("return innerWidth")) === window.width,
    );

    desktop.close();

    await until("the window hides", () => desktop.windows() === 0);
    await app.switchToWindow("tray");
    await app.clickAway("Understood");
    await desktop.call("status.get");

    const secondRun = await desktop.startAgain("covey://agent/nobody");

    assert.equal(secondRun.code, 0);
    await until("the window comes back", () => desktop.windows() === 1);
    await app.switchToWindow("nobody");
    await until("the link leads to its page", async () =>
      (await app.text()).includes("Agent not found"),
    );
    desktop.close();
    await until("the window hides", () => desktop.windows() === 0);
    await desktop.call("status.get");
  });

  test("reports a crash of the node", async () => {
    const app = await desktop.open();

    desktop.crashNode();

    await app.switchToWindow("has stopped");
    await until("the window gives the reason", async () =>
      (await app.text()).includes("SIGKILL"),
    );
  });

  test("reports that another Covey uses the data folder", async () => {
    await desktop.open();

    const otherApp = await desktop.openAnother({
      DBUS_SESSION_BUS_ADDRESS: "unix:path=/nonexistent",
    });

    await otherApp.switchToWindow("running already");
    await until("the window gives the reason", async () =>
      (await otherApp.text()).includes("Another Covey uses this data folder"),
    );
    await desktop.call("status.get");
  });

  test("reports settings that cannot be used", async () => {
    desktop.writeSettings('nmae = "wren"\n');

    const app = await desktop.openAnother({});

    await app.switchToWindow("settings cannot be used");
    await until("the window gives the reason", async () =>
      (await app.text()).includes("nmae"),
    );
  });
});

describe("without a display", () => {
  let desktop;
  beforeEach(async () => {
    desktop = await Desktop.make();
  });
  afterEach(() => desktop.end());

  test("the app names the headless node, and fails", async () => {
    const result = await runApp(["--profile", "none"], {
      DISPLAY: "",
      WAYLAND_DISPLAY: "",
    });

    assert.equal(result.code, 1);
    assert.match(result.stderr, /covey node/);
  });

  test("the node stops in order after a crash of the app", async () => {
    await desktop.openHeadless();

    process.kill(desktop.pids().app, "SIGKILL");

    await until("the node has ended", () => desktop.isGone());
  });

  test("a signal ends the app only after its node", async () => {
    await desktop.openHeadless();

    assert.equal(await desktop.terminateHeadless(), 0);
    assert.ok(desktop.isGone());
  });

  test("--headless runs the node and prints the address of its panel", async () => {
    const panel = await desktop.openHeadless();

    assert.match(
      panel,
      /^http:\/\/127\.0\.0\.1:\d+$/,
      "only a terminal gets the token",
    );
    await desktop.call("status.get");
  });
});

test("the window converts forty files, with a cancellation in between", async (t) => {
  const desktop = await Desktop.make();
  const home = mkdtempSync(`${tmpdir()}/covey-conversion-`);
  t.after(() => desktop.end());
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const conversion = new Conversion(home);
  const app = await desktop.open();
  const see = (text) =>
    until(text, async () => (await app.text()).includes(text), 60_000);

  await app.clickButton("Add");
  await app.clickButton("More: jobs, schedules, models, import", "summary");
  await app.clickButton("Job for many files");
  await see("Folder with the files");
  await app.run(
    `for (const [text, value] of arguments[0]) {
      const labels = [...document.querySelectorAll("dialog label")];
      const { control } = labels.find((label) => label.textContent === text);
      control.value = value;
      control.dispatchEvent(new Event("input", { bubbles: true }));
    }`,
    conversion.fields,
  );
  await see("40 files, one job for each");
  await app.clickButton("Start");
  await see("10 of 40 done");
  await app.clickButton("Cancel…");
  await app.clickButton("Cancel shout");
  await see("30 cancelled");
  conversion.release();
  await app.clickButton("Resume");

  await see("40 of 40 done");
  conversion.assertResults();
});
