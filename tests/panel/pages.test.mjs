// Checks the pages of each scene for serious findings of axe, overflow, jargon, and foreign requests.

import assert from "node:assert/strict";
import { test } from "node:test";

import { SCENES } from "./replay/scenes.mjs";
import { SIZES } from "./support/browser.mjs";
import {
  setUpPanel,
  findSeriousFaults,
  waitUntilSettled,
} from "./support/harness.mjs";
import { findChip } from "./support/home.mjs";
import { AUCTIONS, VIEWS } from "./support/views.mjs";

const { replay } = setUpPanel();

/** With one round, each view is checked in one style; otherwise in all. */
const IS_SHORT = process.env.COVEY_ROUNDS === "1";
const STYLES = [
  { size: "desk", theme: "light" },
  { size: "phone", theme: "dark" },
  { size: "tablet", theme: "light" },
  { size: "desk", theme: "dark" },
  { size: "phone", theme: "light" },
  { size: "tablet", theme: "dark" },
];
/** Terms of the engine, backticks, unformatted objects, multiaddresses and long ids. */
const JARGON =
  /\b(nodes?|voters?|quorum|majority|mailbox(es)?|peers?|rtt|(un)?cordon\w*|drain(s|ed|ing)?|capabilit(y|ies)|lobby|fabric|all 2|[0-9a-f]{16,})\b|`|\[object |\/(ip[46]|dns[46]?|p2p)\//i;

/** Returns the boxes of the page that scroll sideways. */
function findSidewaysScrolling(page) {
  return page
    .locator("html, main .page, main .parts, aside .body")
    .evaluateAll((boxes) =>
      boxes
        .filter((box) => box.scrollWidth > box.clientWidth + 1)
        .map((box) => `scrolls sideways: ${box.tagName}.${box.className}`),
    );
}

/** Returns the visible texts with jargon. Command lines and the output of programs are exempt. */
async function findJargon(page) {
  const texts = await page.evaluate(() =>
    [...document.querySelectorAll("body *")]
      .filter(
        (element) => element.checkVisibility() && !element.closest("code, pre"),
      )
      .flatMap((element) => [
        element.getAttribute("placeholder") ?? "",
        ...[...element.childNodes]
          .filter((child) => child instanceof Text)
          .map(({ data }) => data),
      ]),
  );
  return [...new Set(texts)]
    .filter((text) => JARGON.test(text))
    .map((text) => `jargon: ${text.trim()}`);
}

test("built panel describes an uncommon schedule in words", async () => {
  await replay("trouble", {}, async ({ page, go }) => {
    await go("#/jobs");
    await page.getByText(/^Runs at 02:00, on day 29 .* February/).waitFor();
  });
});

for (const [sceneIndex, [scene, hashes]] of Object.entries(VIEWS).entries()) {
  test(`pages pass axe, fit the screen and show no jargon, ${scene}`, async () => {
    await replay(scene, {}, async ({ page, go }) => {
      const findings = [];
      for (const [styleIndex, { size, theme }] of STYLES.entries()) {
        const isDue = (_, index) =>
          !IS_SHORT || (sceneIndex + index) % STYLES.length === styleIndex;
        await page.setViewportSize(SIZES[size]);
        await page.emulateMedia({ colorScheme: theme });
        for (const hash of hashes.filter(isDue)) {
          await go(hash);
          await waitUntilSettled(page);
          const faults = [
            ...(await findSeriousFaults(page)),
            ...(await findSidewaysScrolling(page)),
            ...(hash.includes("tab=developer") ? [] : await findJargon(page)),
          ];
          findings.push(
            ...faults.map((fault) => `${hash}, ${size}, ${theme}: ${fault}`),
          );
        }
      }
      assert.deepEqual(findings, []);
    });
  });
}

for (const theme of IS_SHORT ? ["dark"] : ["light", "dark"]) {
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
        location.hash = "#/settings?tab=about&do=report";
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
