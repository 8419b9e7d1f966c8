// Tests charts, tables of metrics and problems on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { dropHistoryCopies, generateContainers } from "./replay/generate.mjs";
import { eventually, expect } from "./support/expect.mjs";
import { setUpPanel, waitUntilSettled } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("table of the load names an unreachable computer", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    dropHistoryCopies(node);
    await go("#/load?tab=charts");
    await page.getByRole("heading", { name: "Load" }).waitFor();
    await page.keyboard.press("Shift+T");
    const row = page.getByRole("row").filter({ hasText: "calm-lynx" });
    await row.getByText("Cannot be reached").waitFor();
    await expect(row).not.toHaveText(/\d/, { useInnerText: true });
  });
});

test("problem has the same words on Home and on its agent's page, and is dismissed there", async () => {
  await replay("home", {}, async ({ page, node, go }) => {
    const problem = node
      .row("status")
      .problems.find(({ kind }) => kind === "agent_unhealthy");
    const { rule, subject, text, detail } = problem;
    const setProblem = (fields) => () =>
      node.patch("status", "status", { problems: [{ ...problem, ...fields }] });
    node.stub(
      "problem.dismiss",
      setProblem({ dismissed: true, severity: "notice" }),
    );
    node.stub("problem.restore", setProblem({}));
    await go("#/");
    await expect(page.getByRole("region", { name: "Health" })).toContainText(
      `${text} ${detail}`,
    );

    await go(`#/agents/${subject.agent}`);
    const card = page.getByRole("region", { name: "Problems" });
    const dismiss = card.getByRole("button", { name: "Dismiss", exact: true });
    await expect(card).toContainText(`${text} ${detail}`);
    await dismiss.click();
    await expect(card.getByRole("listitem")).toHaveCount(0);

    await card.getByRole("button", { name: "Show 1 dismissed" }).click();
    await card.getByRole("button", { name: "Show again" }).click();
    await dismiss.waitFor();
    assert.deepEqual(node.requestsOf("problem.dismiss"), [
      { rule, subject, always: false },
    ]);
  });
});

test("computer that is off keeps its charts, and says where they end", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [computer] = node.replyTo("metrics.load").computers;
    Object.assign(computer, { answered: false, copy_until: Date.now() });

    for (const place of ["#/load", `#/computers/${computer.node}`]) {
      await go(place);
      await page.getByText(/^Offline\. History until /).waitFor();
      await page
        .getByRole("table", { name: `What kept ${computer.name} busy` })
        .waitFor();
    }
  });
});

test("containers that Covey doesn't run have names and load, however small they are", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const computer = generateContainers(node, 14);
    const stack = { name: "immich", node: computer.node, file: null };
    node.stub("stack.list", {
      stacks: [{ ...stack, containers: 3, running: 3 }],
      error: null,
    });

    await go("#/load");
    const column = page.getByRole("region", { name: computer.name });
    const row = (name) => column.getByRole("row").filter({ hasText: name });
    await expect(row("immich")).toContainText(/stack\s*2 %\s*800\sMiB/);
    await column.getByRole("button", { name: "Show 3 more" }).click();
    await expect(row("old-blog")).toHaveText(/container, stopped\s*$/);

    await column.getByRole("button", { name: "Chart only app-13" }).click();
    await column
      .getByRole("img", { name: /^Memory used: last 4\sMiB/ })
      .waitFor();

    await go(`#/computers/${computer.node}`);
    const card = page.getByRole("region", { name: /^Containers that/ });
    await expect(card).toContainText(/immich\s*3 of 3 running\s*2 % CPU/);
    await card.getByRole("button", { name: "Show 5 more" }).click();
    await expect(card).toContainText(/old-blog\s*Stopped/);
    await card.getByText("7 more are not listed.").waitFor();

    await go("#/");
    await page.getByText("2 % CPU, 800 MiB").first().waitFor();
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
