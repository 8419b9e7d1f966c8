// What nodes measured, by picture and by table, and what a person does about an alert.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { panel } from "./support/harness.mjs";

const at = panel();

test("cells of the heat map are read out along the arrow keys, gaps as such", async () => {
  await at("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    const map = page.getByRole("button", { name: /^CPU of 6 nodes/ });
    await map.focus();
    await page.keyboard.press("ArrowLeft");
    const said = page.locator("figcaption .description");
    await said.getByText(/^amber-otter, .*%$/).waitFor();

    // The third by name is down: it does not answer.
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("ArrowDown");
    await said.getByText(/^calm-lynx, .*No data$/).waitFor();
    await page.keyboard.press("Enter");
    const around = page.getByRole("region", { name: /^Around / });
    await around.getByRole("listitem").first().waitFor();
    await around.getByRole("term").first().waitFor();
    await around.getByRole("button", { name: "Back to now" }).click();
    await around.waitFor({ state: "detached" });

    const painted = await map.locator("canvas").evaluate((canvas) => {
      const { data } = canvas
        .getContext("2d")
        .getImageData(0, 0, canvas.width, canvas.height);
      const colours = new Set();
      for (let i = 0; i < data.length; i += 4)
        colours.add(`${data[i]},${data[i + 1]},${data[i + 2]}`);
      return colours.size;
    });
    assert.ok(painted > 4, `${painted} colours`);
  });
});

test("map and links show the computers as another one reaches them", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const [, second, third] = world.nodes;
    world.torn.add([second.id, third.id].toSorted().join(" "));
    await go("#/computers?view=map");
    const map = page.getByRole("img", { name: /^Map of 3 nodes/ });
    await map.waitFor();
    assert.doesNotMatch(await map.getAttribute("aria-label"), /unreachable/);
    await page.getByLabel("Seen from").selectOption(second.name);
    await page.getByRole("img", { name: /1 node unreachable/ }).waitFor();

    await go(`#/computers/${second.id}`);
    await page.getByText("Links to 2 other computers").click();
    const links = page.getByRole("table", { name: "Links" });
    await links.getByRole("row", { name: /calm-lynx Unreachable/ }).waitFor();
  });
});

test("table says the same as the picture, and how much is missing", async () => {
  await at("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    await page.getByRole("heading", { name: "Load" }).waitFor();
    await page.keyboard.press("Shift+T");
    const row = page.getByRole("row").filter({ hasText: "calm-lynx" });
    await row.getByText("no response").waitFor();
    await row.getByText("180 of 180").waitFor();

    const download = page.waitForEvent("download");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("export cpu by node");
    await page.keyboard.press("Enter");
    const saved = await readFile(await (await download).path(), "utf8");
    assert.match(saved, /^Computer,Last,Min,Mean,Max,Missing\r\n/);
  });
});

test("alert is acknowledged and silenced, and counts no more", async () => {
  await at("trouble", {}, async ({ page, go, world }) => {
    await go("#/load");
    const list = page.getByRole("list", { name: "Active alerts" });
    const lost = list.getByRole("listitem").filter({ hasText: "Offline" });
    await page.getByRole("link", { name: /Load.*2 alerts/s }).waitFor();
    await lost.getByRole("button", { name: "Acknowledge" }).click();
    await lost.getByText("acknowledged by amber-otter").waitFor();
    await page.getByRole("link", { name: /Load.*1 alert/s }).waitFor();

    await lost.getByRole("button", { name: "Silence for 1 hour" }).click();
    await lost.getByText(/silenced for/).waitFor();
    await lost.getByRole("button", { name: "End silence" }).click();
    await lost.getByRole("button", { name: "Silence for 1 hour" }).waitFor();
    const held = [...world.monitor.alerts.values()];
    assert.equal(
      held.find(({ rule }) => rule === "node_lost").state,
      "acknowledged",
    );
  });
});

test("status bar counts an alert as a problem, and leads to where each is told once", async () => {
  await at("trouble", {}, async ({ page, world }) => {
    const all = world.status().problems;
    const problems = all.filter(({ severity }) => severity !== "notice");
    world.monitor.raise("cpu", { node: world.nodes[1].id }, { value: 93 });
    const bar = page.getByRole("contentinfo");
    const counted = (number) =>
      bar.getByRole("link", { name: `${number} problems` });
    await counted(problems.length + 1).click();
    const list = page.getByRole("region", { name: "Health" });
    await list.getByText("High CPU on brisk-heron: 93 %").waitFor();
    assert.equal(await list.getByRole("listitem").count(), all.length + 1);
    await list
      .getByRole("listitem")
      .filter({ hasText: "High CPU" })
      .getByRole("button", { name: "View alert" })
      .click();
    await page.getByRole("heading", { name: "Load", level: 1 }).waitFor();
    await page
      .getByRole("listitem")
      .filter({ hasText: "High CPU" })
      .getByRole("button", { name: "Silence for 1 hour" })
      .click();
    await counted(problems.length).waitFor();
  });
});

test("without an alert the page says what is watched for", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/load");
    await page.getByText("No active alerts").waitFor();
    await page
      .getByText("Raised at 85 % for 30 s, resolved below 77 % for 30 s.")
      .waitFor();
    await page.getByRole("link", { name: "alerts.cpu" }).click();
    const search = page.getByRole("searchbox", { name: "Search" });
    assert.equal(await search.inputValue(), "alerts.cpu");
  });
});

test("busiest agents of a minute are sorted by what a person looks for", async () => {
  await at("three", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    const list = page.getByRole("region", { name: "Busiest agents" });
    await list.getByText("1 min", { exact: true }).click();
    await list.getByText("Change", { exact: true }).click();
    await list.getByRole("button", { name: "Mailbox" }).click();
    await list.getByRole("cell", { name: /^[+−]/ }).first().waitFor();
    const column = list.locator("tbody td:nth-child(5)");
    const changes = (await column.allTextContents()).map((text) =>
      Number(text.replace("−", "-")),
    );
    assert.deepEqual(
      changes,
      changes.toSorted((a, b) => b - a),
    );
  });
});

test("charts of an agent leave out what cannot be measured", async () => {
  await at("three", {}, async ({ page, go, world }) => {
    const inside = [...world.agents.values()].find(
      ({ runtime }) => runtime.kind === "builtin",
    );
    await go(`#/load?tab=charts&agent=${inside.id}`);
    await page.getByText(/No data in this time range: CPU, Memory/).waitFor();
    await page.getByRole("img", { name: /^Mailbox: last/ }).waitFor();
  });
});

test("chosen trace shows its steps, with their computers and errors", async () => {
  await at("three", {}, async ({ page, go, world }) => {
    await go("#/load?tab=traces");
    await page.getByRole("button", { name: "GET /photos" }).click();
    const step = page.getByRole("row", { name: /agent\.call resize/ });
    await step.getByText(world.nodes[1].name).waitFor();
    await step.getByText("no answer in time").waitFor();
  });
});
