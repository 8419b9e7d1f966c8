// Metrics as charts and tables, alerts and traces, on recorded nodes.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { panel } from "./support/harness.mjs";

const { replay } = panel();
const HOUR_MS = 3_600_000;

test("arrow keys announce the cells of the heat map, including gaps", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    const map = page.getByRole("button", { name: /^CPU of 6 nodes/ });
    await map.focus();
    await page.keyboard.press("ArrowLeft");
    const description = page.locator("figcaption .description");
    await description.getByText(/^amber-otter, .*%$/).waitFor();

    // The third by name is down: it does not answer.
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("ArrowDown");
    await description.getByText(/^calm-lynx, .*No data$/).waitFor();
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
  await replay("three", {}, async ({ page, node, go }) => {
    const [, second, third] = node.rows("nodes");
    const measured = node
      .recorded("node.links")
      .find((row) => row.node === second.id);
    Object.assign(
      measured.links.find((row) => row.node === third.id),
      { state: "down", link: null },
    );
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

test("table of the heat map counts missing samples, and is exported", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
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

test("alert is acknowledged and silenced, and no longer counts", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const { id, rule, subject } = node
      .rows("alerts")
      .find((alert) => alert.rule === "node_lost" && alert.state === "active");
    const change = (fields) => () => node.patch("alerts", id, fields);
    const by = nodeId(0);
    node.stub(
      "alert.acknowledge",
      change({ state: "acknowledged", acknowledged: { by, at: Date.now() } }),
    );
    node.stub(
      "alert.mute",
      change({ muted: { by, until: Date.now() + HOUR_MS } }),
    );
    node.stub("alert.unmute", change({ muted: null }));
    const counted = (count) =>
      page.getByRole("link", {
        name: new RegExp(`Load.*\\b${count} alert`, "s"),
      });
    await go("#/load");
    const list = page.getByRole("list", { name: "Active alerts" });
    const lost = list.getByRole("listitem").filter({ hasText: "Offline" });
    await counted(2).waitFor();
    await lost.getByRole("button", { name: "Acknowledge" }).click();
    await lost.getByText("acknowledged by amber-otter").waitFor();
    await counted(1).waitFor();

    await lost.getByRole("button", { name: "Silence for 1 hour" }).click();
    await lost.getByText(/silenced for/).waitFor();
    await lost.getByRole("button", { name: "End silence" }).click();
    await lost.getByRole("button", { name: "Silence for 1 hour" }).waitFor();
    assert.deepEqual(node.sent("alert.acknowledge"), [{ rule, subject }]);
    assert.deepEqual(node.sent("alert.mute"), [
      { rule, subject, duration_ms: HOUR_MS },
    ]);
  });
});

test("status bar counts the problems without notices, and leads to their list", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const all = node.row("status").problems;
    const count = all.filter(({ severity }) => severity !== "notice").length;
    const counted = (count) =>
      page
        .getByRole("contentinfo")
        .getByRole("link", { name: `${count} problems` });
    const withAlert = (severity) => {
      const action = { command: "open", arguments: { place: "#/load" } };
      const alert = {
        ...all[0],
        kind: "threshold",
        severity,
        text: "High CPU on brisk-heron: 93 %",
        remedies: [
          {
            label: "View alert",
            line: "covey alert",
            action,
            warning: null,
            snapshot_taken: null,
          },
        ],
      };
      node.patch("status", "status", { problems: [...all, alert] });
    };
    await go("#/agents");

    withAlert("warning");
    await counted(count + 1).click();
    const list = page
      .getByRole("region", { name: "Health" })
      .getByRole("listitem");
    const item = list.filter({ hasText: "High CPU on brisk-heron: 93 %" });
    await item.waitFor();
    assert.equal(await list.count(), all.length + 1);
    await item.getByRole("button", { name: "View alert" }).click();
    await page.getByRole("heading", { name: "Load", level: 1 }).waitFor();

    withAlert("notice");
    await counted(count).waitFor();
  });
});

test("without an alert, the page lists the rules", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.setRows("alerts", []);
    await go("#/load");
    await page.getByText("No active alerts").waitFor();
    await page
      .getByText("Raised at 85 % for 30 s, resolved below 76.5 % for 30 s.")
      .waitFor();
    await page.getByRole("link", { name: "alerts.cpu" }).click();
    const search = page.getByRole("searchbox", { name: "Search" });
    assert.equal(await search.inputValue(), "alerts.cpu");
  });
});

test("busiest agents are sorted by the chosen column", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.recorded("metrics.now").forEach(({ values }, index) => {
      for (const value of values) value.change = ((index * 5) % 7) - 3;
    });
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

test("charts of an agent omit metrics that have no samples", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/load?tab=charts&agent=echo-0");
    await page.getByText(/No data in this time range: CPU, Memory/).waitFor();
    await page.getByRole("img", { name: /^Mailbox: last/ }).waitFor();
  });
});

test("chosen trace shows its steps, with their computers and errors", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [{ name }] = node.recorded("trace.list").traces;
    const failed = node
      .recorded("trace.get")
      .spans.findLast(({ error }) => error);
    await go("#/load?tab=traces");
    await page.getByRole("button", { name }).first().click();
    const step = page.getByRole("row", { name: failed.error }).last();
    await step.getByText(node.row("nodes", failed.node).name).waitFor();
    await step.getByText(failed.name).waitFor();
  });
});
