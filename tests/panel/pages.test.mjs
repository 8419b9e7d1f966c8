// Tests the frame of the panel, and checks each main page once. `deep/pages.test.mjs` checks all.

import assert from "node:assert/strict";
import { test } from "node:test";

import { generateAgents } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { expect } from "./support/expect.mjs";
import { applyAndPaint, setUpPanel } from "./support/harness.mjs";
import { findChip } from "./support/home.mjs";
import { checkPage, STYLES } from "./support/pages.mjs";

const { replay } = setUpPanel();

test("built panel describes an uncommon schedule in words", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/jobs");
    await page.getByText(/^Runs at 02:00, on day 29 .* February/).waitFor();
  });
});

test("every row of a long table has its texts from the start", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    // The table opens with all its rows known, and before its height is.
    await applyAndPaint(page, () => generateAgents(node, 15));
    await go("#/agents");

    const computers = node.rows("nodes").map(({ name }) => name);
    const cells = page.getByRole("gridcell", {
      name: new RegExp(computers.join("|")),
    });
    await expect.poll(() => cells.count()).toEqual(15);
  });
});

test("rows of a group follow their agents", async () => {
  await replay("trouble", {}, async ({ page, node, go }) => {
    await go("#/agents?view=tree");
    const row = page.getByRole("row", { name: /^echo-4 / });
    await row.getByText("Running").waitFor();

    node.patch("agents", "echo-4", { phase: "stopped" });

    await row.getByText("Stopped").waitFor();
  });
});

test("main pages pass axe, fit the screen and show no jargon", async () => {
  await replay("trouble", {}, async ({ page }) => {
    const paths = [
      "",
      "agents",
      "agents/site",
      "jobs",
      "computers",
      "sessions",
      "models",
      "auctions",
      "load",
      "activity",
      "settings",
      "backup",
    ];

    for (const [index, path] of paths.entries())
      await checkPage(page, `#/${path}`, STYLES[index % STYLES.length]);
  });
});

test("Home shows a join request, a problem with its remedy, and the agents", async () => {
  await replay("home", {}, async ({ page, node }) => {
    node.stub("pairing.refuse", () =>
      node.patch("pairing", "pairing", { requests: [] }),
    );
    node.stub("agent.restart", () => {
      const healthyNode = SCENES.three();
      node.setRows("agents", healthyNode.rows("agents"));
      node.patch("status", "status", {
        ...healthyNode.row("status"),
        problems: [],
      });
    });
    const health = page.getByRole("region", { name: "Health" });
    const findHeadline = (name) =>
      page.getByRole("heading", { level: 1, name });
    await findHeadline("9 of 10 agents are healthy").waitFor();
    await health
      .getByText("exited with code 3: the ladder slipped", { exact: true })
      .waitFor();
    await findChip(page, "site").getByText("Healthy").waitFor();

    await page.getByRole("button", { name: "Decline" }).click();
    await page.locator(".code").waitFor({ state: "detached" });
    await health.getByRole("button", { name: "Restart" }).click();
    await findHeadline("All 10 agents are healthy").waitFor();
  });
});

test("token leaves the address bar and survives a reload", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.waitForURL((url) => !url.href.includes("token"));
    await page.reload();
    await page.getByRole("region", { name: "amber-otter" }).waitFor();
  });
});

test("Jobs and Models join the menu once they are used", async () => {
  await replay("alone", {}, async ({ page, node, go }) => {
    const menu = page.getByRole("navigation", { name: "Pages" });
    await expect(menu.locator("li a")).toHaveCount(9);
    await go("#/models");
    await menu.getByRole("link", { name: "Models" }).waitFor();
    await go("#/");

    node.stub("schedule.list", SCENES.trouble().replyTo("schedule.list"));
    await menu.getByRole("link", { name: "Jobs" }).waitFor();
    await expect(menu.getByRole("link", { name: "Models" })).toHaveCount(0);

    node.replyTo("model.list").models.push({ model: "llama3.2" });
    await menu.getByRole("link", { name: "Models" }).waitFor();
  });
});

test("Add offers four things first, and folds the others", async () => {
  await replay("alone", {}, async ({ page }) => {
    await page.keyboard.press("n");
    const tiles = page.getByRole("dialog").locator(".card:visible");
    await expect(tiles).toHaveCount(4);

    await page.getByText(/^More: /).click();
    await page.getByRole("button", { name: "Schedule", exact: true }).click();

    await page.getByLabel("Folder to back up").waitFor();
  });
});

test("link to a folded part of Settings unfolds it", async () => {
  await replay("three", {}, async ({ page, go }) => {
    for (const [tab, name] of [
      ["alerts", "Built-in limits"],
      ["changes", "Changes of settings"],
      ["developer", "Consensus"],
    ]) {
      await go(`#/settings?tab=${tab}`);
      await page.getByRole("region", { name }).waitFor();
    }
  });
});

test("log of an agent with a problem starts in the upper third of the window", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/agents/planner-3?tab=logs");
    await page.getByRole("region", { name: "Problems" }).waitFor();

    const log = await page.getByRole("region", { name: "Logs" }).boundingBox();

    assert.ok(log.y < page.viewportSize().height / 3, `starts at ${log.y} px`);
  });
});
