// Tests what Home tells a stranger about a household of 30 agents, and its checklist.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { test } from "node:test";

import { tick } from "./replay/generate.mjs";
import { DESKTOP, PI, SERVER } from "./replay/household.mjs";
import { expect } from "./support/expect.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";
import { findCard, findChip } from "./support/home.mjs";

const OUT = new URL("out/", import.meta.url).pathname;
const DAY_MS = 86_400_000;

const { replay } = setUpPanel();

const findChecklist = (page) => page.getByRole("region", { name: "Checklist" });

for (const viewport of [
  { width: 1280, height: 800 },
  { width: 390, height: 844 },
]) {
  test(`first screen at ${viewport.width} px says what is broken, what would stop, and what waits`, async () => {
    await replay("household", { viewport }, async ({ page, node }) => {
      await findChip(page, "frigate")
        .getByRole("button", { name: "No failover or backup" })
        .waitFor();
      // A phone folds most of the server's apps.
      const icons = viewport.width < 640 ? 9 : 24;
      await expect(page.locator("main li img")).toHaveCount(icons);
      await saveScreenshots(page, node, viewport);

      for (const text of [
        "29 of 30 agents are healthy",
        "paperless doesn't work",
        /^If attic fails, frigate stops\.$/,
        "Waiting for you: 1 problem.",
        "The rest continues on studio. Up to 1 min of changes may be lost.",
        "no failover or backup",
        "Open now: 1 session and 1 auction (no answer needed)",
      ]) {
        const { y, height } = await page.getByText(text).first().boundingBox();
        assert.ok(y + height <= viewport.height, String(text));
      }
      for (const name of ["attic", "studio", "pi"]) {
        const link = page.getByRole("link", { name, exact: true }).first();
        await expect(link).toBeInViewport();
      }
      await expectAccessible(page);
    });
  });
}

test("phone folds healthy apps, and leads to the checklist below the computers", async () => {
  const viewport = { width: 390, height: 844 };
  await replay("household", { viewport }, async ({ page }) => {
    await page
      .getByRole("button", { name: "Show 18 more, all healthy" })
      .click();
    await expect(findChip(findCard(page, "attic"), "\\S+")).toHaveCount(24);

    await page.getByRole("button", { name: "Finish setting up" }).click();
    await expect(findChecklist(page)).toBeInViewport();
  });
});

test("each app has its icon or a letter, its uptime, and a mark that gives its reasons", async () => {
  await replay("household", {}, async ({ page, node }) => {
    const server = findCard(page, "attic");
    await expect(findChip(server, "\\S+")).toHaveCount(24);
    await findChip(server, "radicale").locator("[data-letter=R]").waitFor();
    await expect(findChip(server, "paperless")).toContainText("99.80 %");
    await expect(findChip(server, "wiki")).not.toContainText("%");
    const reports = node.requestsOf("agent.availability");
    assert.ok(reports.every(({ name }) => name === undefined));

    await page
      .getByRole("button", { name: "No failover or backup: frigate" })
      .click();
    await expect(page.getByRole("dialog")).toHaveText(
      /frigate stops.*Only attic has \/mnt\/cameras.*no backup/s,
    );
    await page.keyboard.press("Escape");

    await server.getByRole("link", { name: "minecraft, portainer" }).waitFor();
    await server
      .getByRole("button", { name: "Choose stacks to adopt" })
      .click();
    await expect(page.locator(":focus")).toHaveText("Adopt");
  });
});

test("checklist sets up the server's start, ends in the drill, and goes away", async () => {
  await replay("household", {}, async ({ page, node }) => {
    const states = {
      [DESKTOP]: "login",
      [SERVER]: "off",
      [PI]: "off_in_package",
    };
    node.stub("node.autostart", () =>
      Object.entries(states).map(([node, state]) => ({ node, state })),
    );
    node.stub("node.manage", () => void (states[SERVER] = "boot"));
    node.stub("node.drill");
    await page.reload();
    const list = findChecklist(page);
    const press = (name) => list.getByRole("button", { name }).click();

    await list.getByText("On pi, run: sudo systemctl enable covey").waitFor();
    await press("Start at boot on attic");
    await expect(list).not.toHaveText(/on attic/);
    const [{ node: target, command }] = node.requestsOf("node.manage");
    assert.deepEqual([target, command], [SERVER, "node.enable_autostart"]);

    for (const step of ["Start at boot", "Notifications", "App address"]) {
      await expect(list.locator("[aria-current]")).toContainText(step);
      await press(/^Skip$/);
    }
    await press("Run a drill");
    await press("Start the drill");
    node.patch("nodes", SERVER, { drill: passedDrill(Date.now()) });
    await list.getByText("Every tested stack worked on studio").waitFor();
    await press("Close the checklist");

    await page.reload();
    await page.getByText("Next backup in").waitFor();
    await expect(list).toHaveCount(0);
  });
});

test("drill that passed days ago ends the checklist in every window", async () => {
  await replay("household", {}, async ({ page, node }) => {
    await findChecklist(page).waitFor();

    node.patch("nodes", SERVER, {
      drill: passedDrill(Date.now() - 2 * DAY_MS),
    });

    await findChecklist(page).waitFor({ state: "detached" });
  });
});

function passedDrill(started) {
  const text = "Every tested stack worked on studio, and is back.";
  return { started, state: "passed", text, stacks: [] };
}

/** With `COVEY_SCREENSHOTS`, saves the first screen and the whole page, for review. */
async function saveScreenshots(page, node, { width, height }) {
  if (!process.env.COVEY_SCREENSHOTS) return;

  tick(node);
  mkdirSync(OUT, { recursive: true });
  await page.screenshot({ path: `${OUT}household-${width}.png` });

  const bottom = await page
    .getByRole("region", { name: "What happened" })
    .evaluate((it) => it.getBoundingClientRect().bottom);
  await page.setViewportSize({ width, height: Math.ceil(bottom) + 80 });
  await page.screenshot({ path: `${OUT}household-${width}-whole.png` });
  await page.setViewportSize({ width, height });
}
