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
    const map = page.getByRole("button", { name: /^CPU of 6 computers/ });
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

test("links show the computers as another one reaches them", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [, second, third] = node.rows("nodes");
    const report = node
      .replyTo("node.links")
      .find((row) => row.node === second.id);
    Object.assign(
      report.links.find((row) => row.node === third.id),
      { state: "down", link: null },
    );
    await go(`#/computers/${second.id}`);
    const links = page.getByRole("table", { name: "Links" });
    await links.getByRole("row", { name: /calm-lynx Unreachable/ }).waitFor();
  });
});

test("table of the load names an unreachable computer, and is exported", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    await page.getByRole("heading", { name: "Load" }).waitFor();
    await page.keyboard.press("Shift+T");
    const row = page.getByRole("row").filter({ hasText: "calm-lynx" });
    await row.getByText("Cannot be reached").waitFor();
    assert.doesNotMatch(await row.innerText(), /\d/);

    const download = page.waitForEvent("download");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("export load by computer");
    await page.keyboard.press("Enter");
    const fileText = await readFile(await (await download).path(), "utf8");
    assert.match(fileText, /^Computer,CPU,.*,Busy with\r?\n/);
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
    await page.getByRole("link", { name: "View 2 active alerts" }).click();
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

test("top of a page counts the problems without notices, and leads to their list", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    const problems = node.row("status").problems;
    const count = problems.filter(
      ({ severity }) => severity !== "notice",
    ).length;
    const findProblemsLink = (count) =>
      page.getByRole("main").getByRole("link", { name: `${count} problems` });
    const addAlert = (severity) => {
      const action = {
        command: "open",
        arguments: { place: "#/load?tab=alerts" },
      };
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
    const health = page.getByRole("region", { name: "Health" });
    const list = health.getByRole("listitem");
    const more = health.getByRole("button", { name: /^Show \d+ more$/ });
    await list.first().waitFor();
    if (await more.isVisible()) await more.click();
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
    await go("#/load?tab=alerts");
    await page.getByText("No active alerts").waitFor();
    await page
      .getByText("Raised at 85 % for 30 s, resolved below 76.5 % for 30 s.")
      .waitFor();
    await page.getByRole("link", { name: "Change High CPU" }).click();
    const limit = page.getByRole("spinbutton", { name: "High CPU" });
    assert.equal(await limit.inputValue(), "85");
  });
});

test("charts share a cursor, and dragging zooms to the dragged time", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const view = node.replyTo("metrics.load");
    await go("#/load");
    const charts = page.getByRole("figure");
    const plot = charts.first().locator(".u-over");
    await plot.waitFor();
    const { x, y, width } = await plot.boundingBox();

    await page.mouse.move(x + width / 4, y + 20);
    await charts
      .last()
      .getByText(/\d\d:\d\d/)
      .waitFor();
    await page.mouse.down();
    await page.mouse.move(x + width / 2, y + 20, { steps: 4 });
    await page.mouse.up();

    await page.getByRole("button", { name: "Reset zoom" }).waitFor();
    await page.locator('main [aria-busy="false"]').waitFor();
    const { span_s, until } = node.requestsOf("metrics.load").at(-1);
    const seconds = view.steps * view.step_s;
    assert.ok(Math.abs(span_s - seconds / 4) < 15, `${span_s} s`);
    assert.ok(Math.abs(until - view.from - seconds * 500) < 15_000);
  });
});

test("last night is requested from 22:00, and what is not measured has no chart", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [computer] = node.replyTo("metrics.load").computers;
    computer.series = computer.series.filter(({ metric }) => metric === "cpu");
    await go("#/load");
    const column = page.getByRole("region", { name: computer.name });
    await column.getByRole("img", { name: /^CPU: last/ }).waitFor();
    assert.equal(await column.getByRole("figure").count(), 1);

    await page.getByText("Last night", { exact: true }).click();

    await page.locator('main [aria-busy="false"]').waitFor();
    const { span_s, until = Date.now() } = node
      .requestsOf("metrics.load")
      .at(-1);
    assert.equal(new Date(until - span_s * 1_000 + 1_800_000).getHours(), 22);
  });
});

test("chosen trace shows its steps, with their computers and errors", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [{ name, agent }] = node.replyTo("trace.list").traces;
    const failedSpan = node
      .replyTo("trace.get")
      .spans.findLast(({ error }) => error);
    await go("#/load?tab=traces");
    await page.getByRole("button", { name }).first().click();
    await page.getByRole("heading", { name: `${agent}: ${name}` }).waitFor();
    const step = page.getByRole("row", { name: failedSpan.error }).last();
    await step.getByText(node.row("nodes", failedSpan.node).name).waitFor();
    await step.getByText(failedSpan.name).waitFor();
  });
});
