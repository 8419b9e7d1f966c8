// Tests charts, tables of metrics, alerts and traces on recorded nodes.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();
const HOUR_MS = 3_600_000;

test("arrow keys announce the cells of the heat map, including gaps", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    const map = page.getByRole("button", { name: /^CPU of 6 nodes/ });
    await map.focus();
    await page.keyboard.press("ArrowLeft");
    const description = page.locator("figcaption .description");
    await description.getByText(/^amber-otter, .*%$/).waitFor();

    // The third node by name is down, and has no samples.
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("ArrowDown");
    await description.getByText(/^calm-lynx, .*No data$/).waitFor();
    await page.keyboard.press("Enter");
    const detailCard = page.getByRole("region", { name: /^Around / });
    await detailCard.getByRole("listitem").first().waitFor();
    await detailCard.getByRole("term").first().waitFor();
    await detailCard.getByRole("button", { name: "Back to now" }).click();
    await detailCard.waitFor({ state: "detached" });

    const colourCount = await map.locator("canvas").evaluate((canvas) => {
      const { data } = canvas
        .getContext("2d")
        .getImageData(0, 0, canvas.width, canvas.height);
      const colours = new Set();
      for (let i = 0; i < data.length; i += 4)
        colours.add(`${data[i]},${data[i + 1]},${data[i + 2]}`);
      return colours.size;
    });
    assert.ok(colourCount > 4, `${colourCount} colours`);
  });
});

test("map and links show the computers as another one reaches them", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [, second, third] = node.rows("nodes");
    const report = node
      .replyTo("node.links")
      .find((row) => row.node === second.id);
    Object.assign(
      report.links.find((row) => row.node === third.id),
      { state: "down", link: null },
    );
    await go("#/computers?view=map");
    const map = page.getByRole("img", { name: /^Map of 3 nodes/ });
    await map.waitFor();
    assert.doesNotMatch(await map.getAttribute("aria-label"), /unreachable/);
    await page.getByLabel("Seen from").selectOption(second.name);
    await page.getByRole("img", { name: /1 node unreachable/ }).waitFor();

    await go(`#/computers/${second.id}`);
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
    const fileText = await readFile(await (await download).path(), "utf8");
    assert.match(fileText, /^Computer,Last,Min,Mean,Max,Missing\r\n/);
  });
});

test("alert is acknowledged and silenced, and no longer counts", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const { id, rule, subject } = node
      .rows("alerts")
      .find((alert) => alert.rule === "node_lost" && alert.state === "active");
    const patchAlert = (fields) => () => node.patch("alerts", id, fields);
    const by = nodeId(0);
    node.stub(
      "alert.acknowledge",
      patchAlert({
        state: "acknowledged",
        acknowledged: { by, at: Date.now() },
      }),
    );
    node.stub(
      "alert.mute",
      patchAlert({ muted: { by, until: Date.now() + HOUR_MS } }),
    );
    node.stub("alert.unmute", patchAlert({ muted: null }));
    const findNavigationLink = (count) =>
      page.getByRole("link", {
        name: new RegExp(`Load.*\\b${count} alert`, "s"),
      });
    await go("#/load");
    const list = page.getByRole("list", { name: "Active alerts" });
    const alertItem = list.getByRole("listitem").filter({ hasText: "Offline" });
    await findNavigationLink(2).waitFor();
    await alertItem.getByRole("button", { name: "Acknowledge" }).click();
    await alertItem.getByText("acknowledged by amber-otter").waitFor();
    await findNavigationLink(1).waitFor();

    await alertItem.getByRole("button", { name: "Silence for 1 hour" }).click();
    await alertItem.getByText(/silenced for/).waitFor();
    await alertItem.getByRole("button", { name: "End silence" }).click();
    await alertItem
      .getByRole("button", { name: "Silence for 1 hour" })
      .waitFor();
    assert.deepEqual(node.requestsOf("alert.acknowledge"), [{ rule, subject }]);
    assert.deepEqual(node.requestsOf("alert.mute"), [
      { rule, subject, duration_ms: HOUR_MS },
    ]);
  });
});

test("status bar counts the problems without notices, and leads to their list", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const problems = node.row("status").problems;
    const count = problems.filter(
      ({ severity }) => severity !== "notice",
    ).length;
    const findProblemsLink = (count) =>
      page
        .getByRole("contentinfo")
        .getByRole("link", { name: `${count} problems` });
    const addAlert = (severity) => {
      const action = { command: "open", arguments: { place: "#/load" } };
      const alert = {
        ...problems[0],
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
      node.patch("status", "status", { problems: [...problems, alert] });
    };
    await go("#/agents");

    addAlert("warning");
    await findProblemsLink(count + 1).click();
    const list = page
      .getByRole("region", { name: "Health" })
      .getByRole("listitem");
    const item = list.filter({ hasText: "High CPU on brisk-heron: 93 %" });
    await item.waitFor();
    assert.equal(await list.count(), problems.length + 1);
    await item.getByRole("button", { name: "View alert" }).click();
    await page.getByRole("heading", { name: "Load", level: 1 }).waitFor();

    addAlert("notice");
    await findProblemsLink(count).waitFor();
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
    await page.getByRole("link", { name: "Change High CPU" }).click();
    const limit = page.getByRole("spinbutton", { name: "High CPU" });
    assert.equal(await limit.inputValue(), "85");
  });
});

test("busiest agents are sorted by the chosen column", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.replyTo("metrics.now").forEach(({ values }, index) => {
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
    const [{ name }] = node.replyTo("trace.list").traces;
    const failedSpan = node
      .replyTo("trace.get")
      .spans.findLast(({ error }) => error);
    await go("#/load?tab=traces");
    await page.getByRole("button", { name }).first().click();
    const step = page.getByRole("row", { name: failedSpan.error }).last();
    await step.getByText(node.row("nodes", failedSpan.node).name).waitFor();
    await step.getByText(failedSpan.name).waitFor();
  });
});
