// Checks the pages of each scene in each size and theme, and the layout of dialogs and tables.

import assert from "node:assert/strict";
import { test } from "node:test";

import { eventually, expect } from "../support/expect.mjs";
import {
  expectAccessible,
  setUpPanel,
  waitUntilSettled,
} from "../support/harness.mjs";
import { checkPage, STYLES } from "../support/pages.mjs";
import { AUCTIONS, VIEWS } from "../support/views.mjs";

const { replay } = setUpPanel();

/** With one round, each view is checked in one style; otherwise in all. */
const IS_SHORT = process.env.COVEY_ROUNDS === "1";

for (const [scene, hashes] of Object.entries(VIEWS)) {
  test(`pages pass axe, fit the screen and show no jargon, ${scene}`, async () => {
    await replay(scene, {}, async ({ page }) => {
      for (const [index, hash] of hashes.entries()) {
        const styles = IS_SHORT ? [STYLES[index % STYLES.length]] : STYLES;
        for (const style of styles) await checkPage(page, hash, style);
      }
    });
  });
}

for (const theme of IS_SHORT ? ["dark"] : ["light", "dark"]) {
  test(`axe finds nothing serious in dialogs, ${theme}`, async () => {
    await replay("trouble", { theme }, async ({ page, go }) => {
      const check = async (name) => {
        await page.getByRole("dialog").last().waitFor();
        await expectAccessible(page, name);
      };
      await page.keyboard.press("Control+k");
      await check("palette");
      await page.keyboard.press("Escape");
      await page.keyboard.press("?");
      await check("keys");
      await page.keyboard.press("Escape");
      await page.keyboard.press("n");
      await check("add");
      await page.getByRole("button", { name: "Web service" }).last().click();
      await page.getByRole("button", { name: "Show all settings" }).click();
      await page.getByRole("button", { name: "Add a secret" }).click();
      await check("start an agent");
      await page.keyboard.press("Escape");
      await go("#/agents/counter-1");
      await page.getByRole("button", { name: "Stop", exact: true }).click();
      await check("stop");
      await page.keyboard.press("Escape");
      await page.getByRole("button", { name: "More actions" }).click();
      await page.getByRole("button", { name: "Remove…" }).click();
      await check("remove");
      await page.keyboard.press("Escape");
      // The page removes the intent from its address.
      await page.evaluate(() => {
        location.hash = "#/settings?do=report";
      });
      const report = page.getByRole("dialog", { name: "Support report" });
      await report.getByText(/^computers /).waitFor();
      await check("report");
    });
  });
}

test("texts of a table stay in their column at 1024 px", async () => {
  await replay("trouble", { size: "tablet" }, async ({ page, go }) => {
    for (const hash of [
      "#/computers?show=rebalance",
      AUCTIONS[0],
      "#/sessions",
    ]) {
      await go(hash);
      await waitUntilSettled(page);
      const findOverflows = () =>
        page.evaluate(() =>
          [...document.querySelectorAll("td, th, [role=gridcell]")].flatMap(
            (cell) => {
              const padding = parseFloat(getComputedStyle(cell).paddingRight);
              const edge = cell.getBoundingClientRect().right - padding;
              return [...cell.children]
                .filter((part) => part.getBoundingClientRect().right > edge + 1)
                .map((part) => part.textContent);
            },
          ),
        );
      await expect.poll(findOverflows, hash).toEqual([]);
    }
  });
});

for (const size of ["phone", "desk"]) {
  test(`axis labels neither overlap nor clip in any range, ${size}`, async () => {
    await replay("moves", { size }, async ({ page, go }) => {
      for (const range of ["5m", "15m", "1h", "all"]) {
        await go(`#/activity?range=${range}`);
        await page.locator(".chart [data-stop]").first().waitFor();
        await waitUntilSettled(page);
        await eventually(async () => {
          const { labels, edge } = await page.evaluate(() => {
            const boxes = [...document.querySelectorAll(".axis span")].map(
              (label) => {
                const { left, right } = label.getBoundingClientRect();
                return { left, right, text: label.textContent };
              },
            );
            const labels = boxes.toSorted((a, b) => a.left - b.left);
            const { left, right } = document
              .querySelector(".axis")
              .getBoundingClientRect();
            return { labels, edge: { left, right } };
          });
          const message = `${range}: ${labels.map(({ text }) => text).join(" | ")}`;
          assert.ok(labels.length >= 3, message);
          assert.equal(labels.at(-1).text, "now", message);
          assert.ok(labels[0].left >= edge.left, message);
          assert.ok(labels.at(-1).right <= edge.right, message);
          for (const [i, label] of labels.slice(1).entries()) {
            assert.ok(label.left - labels[i].right >= 8, message);
            assert.notEqual(label.text, labels[i].text, message);
          }
        });
      }
    });
  });
}

test("every key in the sheet of shortcuts has a caption", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("?");
    const keys = page.getByRole("dialog").locator("kbd");
    await expect.poll(() => keys.allTextContents()).toContain("+");
    await expect.poll(() => keys.allTextContents()).not.toContain("");
  });
});

test("navigation of a phone leads to all pages, with whole labels", async () => {
  await replay("three", { size: "phone" }, async ({ page, go }) => {
    const links = page
      .getByRole("navigation", { name: "Pages" })
      .getByRole("link");
    for (const hash of ["#/agents", "#/settings"]) {
      await go(hash);
      await expect(links).toHaveCount(4);
      await page.getByRole("button", { name: "More", exact: true }).click();
      await expect(links).toHaveCount(9);
      const findClippedLabels = () =>
        page.evaluate(() =>
          [...document.querySelectorAll("nav li:has(.label)")].flatMap(
            (item) => {
              const outer = item.getBoundingClientRect();
              const labels = [...item.querySelectorAll(".label")];
              const label = labels.find((label) => label.checkVisibility());
              const inner = label.getBoundingClientRect();
              const isInside =
                inner.left >= outer.left && inner.right <= outer.right;
              return isInside ? [] : [label.textContent];
            },
          ),
        );
      await expect.poll(findClippedLabels, hash).toEqual([]);
    }
  });
});
