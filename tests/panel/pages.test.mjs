// Checks the pages of each scene for serious findings of axe, overflow, and foreign requests.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tick } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { SIZES } from "./support/browser.mjs";
import {
  setUpPanel,
  findSeriousFaults,
  waitUntilSettled,
} from "./support/harness.mjs";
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
      await check("add");
      await page.getByRole("button", { name: "Web service" }).last().click();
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

test("names on the map stand out in high contrast, and when it is switched off", async () => {
  const options = { forcedColors: "active" };
  await replay("three", options, async ({ page, node, go }) => {
    await go("#/computers?view=map");
    await page.evaluate(() => {
      const { strokeText } = CanvasRenderingContext2D.prototype;
      CanvasRenderingContext2D.prototype.strokeText = function (...name) {
        globalThis.strokeColours = {
          ink: this.fillStyle,
          rim: this.strokeStyle,
        };
        strokeText.apply(this, name);
      };
    });
    tick(node);
    const strokeColours = await page.waitForFunction(
      () => globalThis.strokeColours,
    );
    const { ink, rim } = await strokeColours.jsonValue();
    assert.ok(computeContrast(ink, rim) >= 7, `${ink} on ${rim}`);

    await page.emulateMedia({ forcedColors: "none" });
    await page.waitForFunction(
      (ink) => globalThis.strokeColours.ink !== ink,
      ink,
    );
  });
});

/** Returns the contrast of two colours `#rrggbb`, as WCAG 2 defines it. */
function computeContrast(...colours) {
  const [low, high] = colours.map(computeLuminance).sort((a, b) => a - b);
  return (high + 0.05) / (low + 0.05);
}

function computeLuminance(colour) {
  const [red, green, blue] = [1, 3, 5].map((start) => {
    const value = parseInt(colour.slice(start, start + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

test("five pages fit in the navigation of a phone, with whole labels", async () => {
  await replay("three", { size: "phone" }, async ({ page, go }) => {
    const lastItem = page.locator("nav li").nth(4);
    const { x, width } = await lastItem.boundingBox();
    assert.ok(x + width <= SIZES.phone.width, `${x + width} px`);
    for (const hash of ["#/", "#/agents", "#/settings"]) {
      await go(hash);
      await waitUntilSettled(page);
      const clippedLabels = await page.evaluate(() =>
        [...document.querySelectorAll("nav li")].flatMap((item) => {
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

/** Returns the pixels by which the elements of `selector` overflow, in total. */
function measureOverflow(page, selector) {
  return page
    .locator(selector)
    .evaluateAll((boxes) =>
      boxes
        .map((box) => box.scrollHeight - box.clientHeight)
        .reduce((sum, overflow) => sum + overflow, 0),
    );
}

test("Home of six nodes fits 1280 × 800 without scrolling", async () => {
  await replay("trouble", {}, async ({ page }) => {
    await waitUntilSettled(page);
    assert.equal(await measureOverflow(page, "main .page"), 0);
  });
});

test("Home shows a join request, a problem with its remedy, and the address of an agent", async () => {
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
    await health
      .getByText("9 of 10 agents are healthy, all 3 computers are reachable")
      .waitFor();
    await health
      .getByText("exited with code 3: the ladder slipped", { exact: true })
      .waitFor();
    const agents = page.getByRole("table", { name: "Agents" });
    assert.equal(await agents.getByRole("row").count(), 11);
    await agents.getByRole("link", { name: "site.localhost" }).waitFor();
    await waitUntilSettled(page);
    assert.equal(await measureOverflow(page, "main .page"), 0);

    await page.getByRole("button", { name: "Decline" }).click();
    await page.locator(".code").waitFor({ state: "detached" });
    assert.equal(await measureOverflow(page, "main .page, main .column"), 0);
    await health.getByRole("button", { name: "Restart" }).click();
    await health.getByText("All 10 agents are healthy").waitFor();
  });
});

test("texts beside buttons and charts are aligned with them", async () => {
  await replay("home", {}, async ({ page }) => {
    await waitUntilSettled(page);
    const measureMiddle = async (part) => {
      const { y, height } = await part.boundingBox();
      return y + height / 2;
    };
    const row = page
      .getByRole("table", { name: "Computers" })
      .getByRole("row")
      .nth(1);
    for (const [text, neighbour] of [
      [
        page.getByRole("link", { name: "All agents" }),
        page.getByRole("button", { name: "Start an agent" }),
      ],
      [row.locator(".meter .number"), row.getByRole("link")],
    ]) {
      const distance = Math.abs(
        (await measureMiddle(text)) - (await measureMiddle(neighbour)),
      );
      assert.ok(distance <= 1, `${await text.textContent()}: ${distance} px`);
    }
  });
});

test("token leaves the address bar and survives a reload", async () => {
  await replay("three", {}, async ({ page }) => {
    await page.waitForURL((url) => !url.href.includes("token"));
    await page.reload();
    await page.getByText("Connected to amber-otter").waitFor();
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
