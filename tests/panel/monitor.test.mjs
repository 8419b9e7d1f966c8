// Tests charts, tables of metrics and alerts on recorded nodes.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { eventually, expect } from "./support/expect.mjs";
import { setUpPanel, waitUntilSettled } from "./support/harness.mjs";

const { replay } = setUpPanel();
const HOUR_MS = 3_600_000;

test("table of the load names an unreachable computer, and is exported", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/load?tab=charts");
    await page.getByRole("heading", { name: "Load" }).waitFor();
    await page.keyboard.press("Shift+T");
    const row = page.getByRole("row").filter({ hasText: "calm-lynx" });
    await row.getByText("Cannot be reached").waitFor();
    await expect(row).not.toHaveText(/\d/, { useInnerText: true });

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

test("charts share a cursor, and dragging zooms to the dragged time", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const view = node.replyTo("metrics.load");
    await go("#/load");
    const charts = page.getByRole("figure");
    const plot = charts.first().locator(".u-over");
    await plot.waitFor();
    await waitUntilSettled(page);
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
    await eventually(() => {
      const { span_s, until } = node.requestsOf("metrics.load").at(-1);
      const seconds = view.steps * view.step_s;
      assert.ok(Math.abs(span_s - seconds / 4) < 15, `${span_s} s`);
      assert.ok(Math.abs(until - view.from - seconds * 500) < 15_000);
    });
  });
});
