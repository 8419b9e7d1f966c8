// Tests the uptime of agents, and their list with 25 agents, on real nodes.

import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { expectAccessible, go, setUpPanel } from "../support/harness.mjs";

const { real } = setUpPanel();

const SERVER = [
  "sh",
  "-c",
  "exec python3 -m http.server $PORT --bind 127.0.0.1",
];

async function readUptime(node, name) {
  return (await node.call("agent.availability", { name })).agents[0];
}

async function waitUntilRecorded(node, name) {
  const readUp = async () => (await readUptime(node, name)).day.up_ms;
  const before = await readUp();
  await expect.poll(readUp).toBeGreaterThan(before + 2_000);
}

test("outage is explained while its computer is off, and a failing agent leads 25 others", async () => {
  await real({ nodes: 2 }, async ({ page, node, other }) => {
    for (let number = 1; number <= 24; number += 1)
      await node.covey("start", `echo-${number}`, "--builtin", "echo");
    await node.covey(
      "start",
      "home-assistant",
      "--on",
      other.name,
      "--port",
      "0",
      "--",
      ...SERVER,
    );
    await node.covey("start", "zebra", "--wait", "0s", "--", "false");
    await waitUntilRecorded(node, "home-assistant");

    await other.kill();
    await go(page, "#/agents/home-assistant");
    const outages = page.getByRole("list", { name: "Outages" });
    await expect(outages).toContainText(`${other.name} went offline`);
    await expect(outages).toContainText(`Covey moved it to ${node.name}`);
    await expectAccessible(page, "uptime");

    await page.keyboard.press("Control+k");
    await page.keyboard.type("uptime");
    await page.getByRole("option", { name: /Show uptime/ }).click();
    await page.mouse.move(0, 0);
    await expect(page.locator('[aria-rowindex="2"]')).toContainText("zebra");
    await expect.poll(() => node.covey("ps")).toMatch(/^NAME.*\nzebra/);

    await go(page, "#/agents?q=home");
    const address = page.getByRole("link", { name: /^home-assistant\./ });
    await expect
      .poll(() =>
        address.evaluate((link) => link.scrollWidth - link.clientWidth),
      )
      .toBe(0);

    await go(page, "#/activity");
    await page.locator(".chart").getByText("echo-24").first().waitFor();
  });
});

test("time without the only computer is unknown, and a reused name has no past", async () => {
  await real({}, async ({ page, node }) => {
    await page.goto("about:blank");
    const start = () =>
      node.covey("start", "shop", "--port", "0", "--", ...SERVER);
    const readCauses = async () =>
      (await readUptime(node, "shop")).outages.map(({ cause }) => cause);
    await start();
    await waitUntilRecorded(node, "shop");
    await node.covey("restart", "shop");
    await expect.poll(readCauses).toEqual(["Restart"]);

    // Whatever happens within two seconds of an outage counts as a part of it.
    await waitUntilRecorded(node, "shop");
    await node.covey("node", "stop");
    await node.kill();
    await node.start();
    await expect
      .poll(async () => (await readUptime(node, "shop")).day.unknown_ms)
      .toBeGreaterThan(0);
    await expect.poll(readCauses).toEqual(["Restart"]);

    await node.covey("rm", "shop");
    await start();
    await expect.poll(readCauses).toEqual([]);
  });
});

test("update that fails the chosen probe waits, and goes back on request", async () => {
  await real({}, async ({ page, node }) => {
    const press = (name, scope = page) =>
      scope.getByRole("button", { name, exact: true }).click();
    const main = page.locator("main");
    const probes = page.getByRole("list", { name: "Probes" });
    const readState = async () =>
      (await node.call("agent.history", { name: "shop" }))[0].state.kind;
    const readProbes = async () =>
      (await node.call("agent.spec", { name: "shop" })).probes;
    const script = `cd $COVEY_DATA; rm -f cart; touch $PAGE; ${SERVER[2]}`;
    await node.covey(
      ...["start", "shop", "--port", "0", "--keep-data", "--env", "PAGE=cart"],
      ...["--start-timeout", "5m", "--", "sh", "-c", script],
    );

    await go(page, "#/agents/shop?tab=settings");
    await press("Edit");
    await page.getByText("More options").click();
    await page.getByLabel("Probe path").fill("/cart");
    await press("Apply 1 change");
    await expect(page.getByLabel("Probe path")).toBeHidden();
    await go(page, "#/agents/shop");
    await expect(probes).toContainText(/Up: .*of its probe/);
    await expect.poll(readProbes).toEqual(["/cart"]);
    await expect.poll(readState).toBe("current");
    await waitUntilRecorded(node, "shop");

    await node.covey("agent", "set", "shop", "--env", "PAGE=typo", "--wait=0s");
    await expect(main).toContainText("The update of shop is waiting");
    await expect(probes).toContainText(/Starting: .*404/);
    await expectAccessible(page, "waiting update");
    await press("Keep waiting");
    await expect(main).toContainText(/in (29|30).min/);

    await page.getByRole("button", { name: "Go back now" }).click();
    await press("Go back now", page.getByRole("dialog"));
    await expect.poll(readState).toBe("failed");
    await expect(probes).toContainText(/Up: .*of its probe/);
    await expect.poll(readProbes).toEqual(["/cart"]);
  });
});
