// Checks the pages of each scene for serious findings of axe, overflow, and foreign requests.

import assert from "node:assert/strict";
import { test } from "node:test";

import { SCENES } from "./replay/scenes.mjs";
import {
  setUpPanel,
  findSeriousFaults,
  waitUntilSettled,
} from "./support/harness.mjs";
import { findChip } from "./support/home.mjs";
import { AUCTIONS, SESSIONS, VIEWS } from "./support/views.mjs";

const { replay } = setUpPanel();

for (const theme of ["light", "dark"]) {
  for (const [scene, hashes] of Object.entries(VIEWS)) {
    test(`axe finds nothing serious, ${scene} in ${theme}`, async () => {
      await replay(scene, { theme }, async ({ page, go }) => {
        for (const hash of hashes) {
          await go(hash);
          await waitUntilSettled(page);
          assert.deepEqual(
            await findSeriousFaults(page),
            [],
            `${hash} in ${theme}`,
          );
        }
      });
    });
  }

  test(`axe finds nothing serious in dialogs, ${theme}`, async () => {
    await replay("trouble", { theme }, async ({ page, go }) => {
      const check = async (dialogName) =>
        assert.deepEqual(await findSeriousFaults(page), [], dialogName);
      await page.keyboard.press("Control+k");
      await check("palette");
      await page.keyboard.press("Escape");
      await page.keyboard.press("?");
      await check("keys");
      await page.keyboard.press("Escape");
      await page.keyboard.press("n");
      await page.getByText("Python", { exact: true }).click();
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

for (const [scene, hashes] of Object.entries(VIEWS)) {
  test(`no page scrolls sideways at 360 px, ${scene}`, async () => {
    await replay(scene, { size: "phone" }, async ({ page, go }) => {
      for (const hash of hashes) {
        await go(hash);
        const overflows = await page.evaluate(() => {
          const boxes = [
            document.documentElement,
            document.querySelector("main .page"),
            document.querySelector("main .parts"),
            document.querySelector("aside .body"),
          ];
          return boxes
            .filter((box) => box && box.scrollWidth > box.clientWidth + 1)
            .map((box) => `${box.tagName}.${box.className}`);
        });
        assert.deepEqual(overflows, [], hash);
      }
    });
  });
}

test("texts of a table stay in their column beside an inspector at 1024 px", async () => {
  const viewport = { width: 1024, height: 768 };
  await replay("trouble", { viewport }, async ({ page, go }) => {
    for (const hash of [
      `#/computers/${"00a3".repeat(16)}?view=list`,
      AUCTIONS[0],
      SESSIONS[0],
    ]) {
      await go(hash);
      await page.getByRole("complementary").waitFor();
      await waitUntilSettled(page);
      const overflows = await page.evaluate(() =>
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
      assert.deepEqual(overflows, [], hash);
    }
  });
});

test("navigation of a phone leads to ten pages, with whole labels", async () => {
  await replay("three", { size: "phone" }, async ({ page, go }) => {
    const links = page
      .getByRole("navigation", { name: "Pages" })
      .getByRole("link");
    for (const hash of ["#/agents", "#/settings"]) {
      await go(hash);
      assert.equal(await links.count(), 4);
      await page.getByRole("button", { name: "More", exact: true }).click();
      assert.equal(await links.count(), 10);
      const clippedLabels = await page.evaluate(() =>
        [...document.querySelectorAll("nav li:has(.label)")].flatMap((item) => {
          const outer = item.getBoundingClientRect();
          const labels = [...item.querySelectorAll(".label")];
          const label = labels.find((label) => label.checkVisibility());
          const inner = label.getBoundingClientRect();
          const isInside =
            inner.left >= outer.left && inner.right <= outer.right;
          return isInside ? [] : [label.textContent];
        }),
      );
      assert.deepEqual(clippedLabels, [], hash);
    }
  });
});

test("every key in the sheet of shortcuts has a caption", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.keyboard.press("?");
    const keys = page.getByRole("dialog").locator("kbd");
    await keys.first().waitFor();
    const captions = await keys.allTextContents();
    assert.ok(captions.includes("+"));
    assert.ok(captions.every((caption) => caption !== ""));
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

test("page is pinned with its filter, and a column of its table is hidden", async () => {
  await replay("three", {}, async ({ page, go }) => {
    await go("#/agents?kind=builtin");
    await page.getByRole("button", { name: "Page menu" }).click();
    await page.getByRole("button", { name: "Pin this page" }).click();
    await page.getByText("Columns of Agents").click();
    const age = page.getByRole("columnheader", { name: "Age" });
    await age.waitFor();
    await page.getByRole("checkbox", { name: "Age" }).click();
    await age.waitFor({ state: "detached" });
    await page.keyboard.press("Escape");
    await go("#/");
    await page.getByRole("link", { name: "Agents · builtin" }).click();
    await page.getByLabel("Kind").waitFor();
  });
});
