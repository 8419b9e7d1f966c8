// Every page in every situation: nothing serious for axe, nothing wider than a phone, nothing foreign.

import assert from "node:assert/strict";
import { test } from "node:test";

import { SIZES } from "./support/browser.mjs";
import { panel, seriousFaults, settled } from "./support/harness.mjs";

const at = panel();

const VIEWS = {
  alone: [
    "#/",
    "#/agents",
    "#/computers",
    "#/computers?view=membership",
    "#/sessions",
    "#/auctions",
    "#/auctions?view=ledger",
    "#/load",
    "#/load?tab=charts",
    "#/load?tab=tasks",
    "#/activity",
    "#/settings?tab=developer",
  ],
  asking: ["#/", "#/computers"],
  request: ["#/", "#/computers"],
  moves: [
    "#/",
    "#/computers",
    `#/computers/${"00a5".repeat(16)}`,
    `#/computers/${"00a3".repeat(16)}`,
    "#/computers?view=membership",
    "#/agents",
    "#/agents/renderer",
    "#/activity",
    "#/activity?range=all",
    "#/activity?view=table",
  ],
  uneven: ["#/computers?view=list", "#/computers?show=rebalance"],
  trouble: [
    "#/",
    "#/agents",
    "#/agents/planner-3",
    "#/agents/planner-3?tab=logs",
    "#/agents/planner-3?tab=try",
    "#/agents/planner-3?tab=activity",
    "#/agents/planner-3?tab=settings",
    "#/agents/planner-7",
    "#/agents?q=nothing",
    "#/agents?view=tree",
    "#/agents/nobody",
    "#/computers?view=list",
    `#/computers/${"00a3".repeat(16)}`,
    "#/computers?view=membership",
    "#/sessions?view=participants",
    "#/sessions/12",
    "#/sessions/17",
    "#/auctions?view=costs",
    "#/auctions/1",
    "#/auctions/2",
    "#/auctions/3",
    "#/auctions/4",
    "#/auctions?view=ledger",
    "#/load",
    "#/load?tab=charts",
    "#/load?tab=charts&view=table",
    "#/load?tab=charts&agent=echo-4",
    "#/load?tab=traces",
    "#/load?tab=strategy",
    "#/activity",
    "#/activity?kind=member_down",
    "#/settings",
    "#/settings?tab=cluster",
    "#/settings?tab=developer",
  ],
};

for (const theme of ["light", "dark"]) {
  for (const [scene, hashes] of Object.entries(VIEWS)) {
    test(`axe finds nothing serious, ${scene} in ${theme}`, async () => {
      await at(scene, { theme }, async ({ page, go }) => {
        for (const hash of hashes) {
          await go(hash);
          await settled(page);
          assert.deepEqual(
            await seriousFaults(page),
            [],
            `${hash} in ${theme}`,
          );
        }
      });
    });
  }

  test(`axe finds nothing serious in what lies over the page, ${theme}`, async () => {
    await at("trouble", { theme }, async ({ page, go }) => {
      const check = async (what) =>
        assert.deepEqual(await seriousFaults(page), [], what);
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
      // The page takes the order out of its address.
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
    await at(scene, { size: "phone" }, async ({ page, go }) => {
      for (const hash of hashes) {
        await go(hash);
        const wide = await page.evaluate(() => {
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
        assert.deepEqual(wide, [], hash);
      }
    });
  });
}

test("words of a table stay in their column beside an inspector at 1024 px", async () => {
  const viewport = { width: 1024, height: 768 };
  await at("trouble", { viewport }, async ({ page, go }) => {
    for (const hash of [
      `#/computers/${"00a3".repeat(16)}?view=list`,
      "#/auctions/1",
      "#/sessions/17",
    ]) {
      await go(hash);
      await page.getByRole("complementary").waitFor();
      await settled(page);
      const wide = await page.evaluate(() =>
        [...document.querySelectorAll("td, th, [role=gridcell]")].flatMap(
          (cell) => {
            const room = parseFloat(getComputedStyle(cell).paddingRight);
            const edge = cell.getBoundingClientRect().right - room;
            return [...cell.children]
              .filter((part) => part.getBoundingClientRect().right > edge + 1)
              .map((part) => part.textContent);
          },
        ),
      );
      assert.deepEqual(wide, [], hash);
    }
  });
});

test("names on the map stand out in high contrast, and when it is switched off", async () => {
  const options = { forcedColors: "active" };
  await at("three", options, async ({ page, world, go }) => {
    await go("#/computers?view=map");
    await page.evaluate(() => {
      const { strokeText } = CanvasRenderingContext2D.prototype;
      CanvasRenderingContext2D.prototype.strokeText = function (...name) {
        globalThis.drawn = { ink: this.fillStyle, rim: this.strokeStyle };
        strokeText.apply(this, name);
      };
    });
    world.tick();
    const drawn = await page.waitForFunction(() => globalThis.drawn);
    const { ink, rim } = await drawn.jsonValue();
    assert.ok(contrast(ink, rim) >= 7, `${ink} on ${rim}`);

    await page.emulateMedia({ forcedColors: "none" });
    await page.waitForFunction((ink) => globalThis.drawn.ink !== ink, ink);
  });
});

/** Returns the contrast of two colours `#rrggbb`, as WCAG 2 defines it. */
function contrast(...colours) {
  const [low, high] = colours.map(luminance).sort((a, b) => a - b);
  return (high + 0.05) / (low + 0.05);
}

function luminance(colour) {
  const [red, green, blue] = [1, 3, 5].map((start) => {
    const value = parseInt(colour.slice(start, start + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

test("five places fit on a phone, and their words stand apart and whole", async () => {
  await at("three", { size: "phone" }, async ({ page, go }) => {
    const last = page.locator("nav li").nth(4);
    const { x, width } = await last.boundingBox();
    assert.ok(x + width <= SIZES.phone.width, `${x + width} px`);
    for (const hash of ["#/", "#/agents", "#/settings"]) {
      await go(hash);
      await settled(page);
      const tight = await page.evaluate(() =>
        [...document.querySelectorAll("nav li")].flatMap((place) => {
          const outer = place.getBoundingClientRect();
          const words = [...place.querySelectorAll(".label")];
          const word = words.find((word) => word.checkVisibility());
          const inner = word.getBoundingClientRect();
          const fits = inner.left >= outer.left && inner.right <= outer.right;
          return fits ? [] : [word.textContent];
        }),
      );
      assert.deepEqual(tight, [], hash);
    }
  });
});

test("every key of the sheet of keys is written on its cap", async () => {
  await at("three", {}, async ({ page }) => {
    await page.keyboard.press("?");
    const caps = page.getByRole("dialog").locator("kbd");
    await caps.first().waitFor();
    const words = await caps.allTextContents();
    assert.ok(words.includes("+"));
    assert.ok(words.every((word) => word !== ""));
  });
});

/** Pixels by which the elements of `selector` exceed their room, in total. */
function excess(page, selector) {
  return page
    .locator(selector)
    .evaluateAll((boxes) =>
      boxes
        .map((box) => box.scrollHeight - box.clientHeight)
        .reduce((sum, over) => sum + over, 0),
    );
}

test("Home of six nodes fits 1280 × 800 without scrolling", async () => {
  await at("trouble", {}, async ({ page }) => {
    await settled(page);
    assert.equal(await excess(page, "main .page"), 0);
  });
});

test("Home states who waits, what is wrong with its remedy, and where agents are reached", async () => {
  await at("home", {}, async ({ page }) => {
    const health = page.getByRole("region", { name: "Health" });
    await health
      .getByText("9 of 10 agents are healthy, all 3 computers are reachable")
      .waitFor();
    await health
      .getByText(
        "exited with code 1: RuntimeError: no route to the warehouse",
        { exact: true },
      )
      .waitFor();
    const agents = page.getByRole("table", { name: "Agents" });
    assert.equal(await agents.getByRole("row").count(), 11);
    await agents.getByRole("link", { name: "echo-0.localhost" }).waitFor();
    await settled(page);
    assert.equal(await excess(page, "main .page"), 0);

    await page.getByRole("button", { name: "Decline" }).click();
    await page.getByText("407 915").waitFor({ state: "detached" });
    assert.equal(await excess(page, "main .page, main .column"), 0);
    await health.getByRole("button", { name: "Restart" }).click();
    await health.getByText("All 10 agents are healthy").waitFor();
  });
});

test("words beside buttons and charts stand on their line", async () => {
  await at("home", {}, async ({ page }) => {
    await settled(page);
    const middle = async (part) => {
      const { y, height } = await part.boundingBox();
      return y + height / 2;
    };
    const row = page
      .getByRole("table", { name: "Computers" })
      .getByRole("row")
      .nth(1);
    for (const [word, other] of [
      [
        page.getByRole("link", { name: "All agents" }),
        page.getByRole("button", { name: "Start an agent" }),
      ],
      [row.locator(".meter .number"), row.getByRole("link")],
    ]) {
      const apart = Math.abs((await middle(word)) - (await middle(other)));
      assert.ok(apart <= 1, `${await word.textContent()}: ${apart} px`);
    }
  });
});

test("token leaves the address bar and survives a reload", async () => {
  await at("three", {}, async ({ page }) => {
    await page.waitForURL((url) => !url.href.includes("token"));
    await page.reload();
    await page.getByText("Connected to amber-otter").waitFor();
  });
});

test("page is pinned with its filter, and a column of its table is hidden", async () => {
  await at("three", {}, async ({ page, go }) => {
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
