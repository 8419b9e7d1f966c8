// Tests the heat map, links, problems, periods and traces on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { dropHistoryCopies } from "../replay/generate.mjs";
import { eventually, expect } from "../support/expect.mjs";
import { setUpPanel } from "../support/harness.mjs";

const { replay } = setUpPanel();

test("arrow keys announce the cells of the heat map, including gaps", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    dropHistoryCopies(node);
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

    const countColours = () =>
      map.locator("canvas").evaluate((canvas) => {
        const { data } = canvas
          .getContext("2d")
          .getImageData(0, 0, canvas.width, canvas.height);
        const colours = new Set();
        for (let i = 0; i < data.length; i += 4)
          colours.add(`${data[i]},${data[i + 1]},${data[i + 2]}`);
        return colours.size;
      });
    await expect.poll(countColours).toBeGreaterThan(4);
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
        arguments: { place: "#/load" },
      };
      const alert = {
        ...problems[0],
        kind: "threshold",
        severity,
        text: "High CPU on brisk-heron: 93 %",
        remedies: [
          {
            label: "View load",
            line: "covey metric load",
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
    await expect(more.or(list.nth(problems.length)).first()).toBeVisible();
    if (await more.isVisible()) await more.click();
    await expect(list).toHaveCount(problems.length + 1);
    const item = list.filter({ hasText: "High CPU on brisk-heron: 93 %" });
    await item.getByRole("button", { name: "View load" }).click();
    await page.getByRole("heading", { name: "Load", level: 1 }).waitFor();

    addAlert("notice");
    await findProblemsLink(count).waitFor();
  });
});

test("last night is requested from 22:00, and what is not measured has no chart", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [computer] = node.replyTo("metrics.load").computers;
    computer.series = computer.series.filter(({ metric }) => metric === "cpu");
    computer.workloads = [];
    await go("#/load");
    const column = page.getByRole("region", { name: computer.name });
    await column.getByRole("img", { name: /^CPU: last/ }).waitFor();
    await expect(column.getByRole("figure")).toHaveCount(1);

    await page.getByText("Last night", { exact: true }).click();

    await page.locator('main [aria-busy="false"]').waitFor();
    await eventually(() => {
      const { span_s, until = Date.now() } = node
        .requestsOf("metrics.load")
        .at(-1);
      assert.equal(new Date(until - span_s * 1_000 + 1_800_000).getHours(), 22);
    });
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
