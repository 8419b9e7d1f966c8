// Tests that the map of calls stays readable with many agents.

import assert from "node:assert/strict";
import { test } from "node:test";

import { largeShop, setCalls } from "./replay/calls.mjs";
import { findMap, findMapCard } from "./support/calls.mjs";
import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";
import { checkPage, STYLES } from "./support/pages.mjs";

const { replay } = setUpPanel();

test("map of 200 agents is readable, stays in place, and hides no slow or failing agent", async () => {
  await replay("three", {}, async ({ page, node }) => {
    const [desk, phone] = STYLES;
    const cards = findMap(page).getByRole("button");
    const ownMs = { "stock-17": 800 };
    setCalls(node, largeShop(), { ownMs, failing: { "mailer-3": 0.4 } });

    for (const style of [phone, desk]) {
      await checkPage(page, "#/agents?view=map", style);
      await page.getByText("Calls of 200 agents").waitFor();
      await expect(cards).toHaveCount(11);
      await expect(findMapCard(page, "stock-17")).toContainText("Slow");
      await expect(findMapCard(page, "mailer-3")).toContainText("40 % fail");
      await expect.poll(() => findUnreadable(page)).toEqual([]);
    }

    const readPlaces = () =>
      cards.evaluateAll((all) =>
        all.map((card) => card.parentElement.style.cssText),
      );
    const places = await readPlaces();
    const busier = largeShop().map(([from, to], index) => [
      from,
      to,
      1 + index,
    ]);
    setCalls(node, busier, { ownMs });
    await expect(findMapCard(page, "mailer-3")).toContainText("calls");
    assert.deepEqual(await readPlaces(), places);

    await findMapCard(page, "stock-17").press("Enter");
    await expect(cards).toHaveText([
      /shop-17.*Waits for stock-17/s,
      /stock-17/,
      /ledger/,
    ]);
    await expect(cards.nth(1)).toHaveAccessibleDescription(
      /Called by shop-17 .* Calls ledger/,
    );

    await page.getByLabel("Filter agents").fill("till-99");
    await expect(cards).toHaveText([/till-99/, /shop-19/]);
  });
});

/** Returns the texts of the cards and labels that overlap, leave the screen, or are cut off. */
function findUnreadable(page) {
  return page.locator(".drawing :is(li, .rate)").evaluateAll((parts) => {
    const boxes = parts.map((part) => part.getBoundingClientRect());
    const overlaps = (a) =>
      boxes.some(
        (b) =>
          a !== b &&
          a.left < b.right &&
          b.left < a.right &&
          a.top < b.bottom &&
          b.top < a.bottom,
      );
    const isCut = (part) =>
      [part, ...part.querySelectorAll(".clip")].some(
        (text) => text.scrollWidth > text.clientWidth,
      );

    return parts
      .filter(
        (part, i) =>
          overlaps(boxes[i]) || boxes[i].right > innerWidth || isCut(part),
      )
      .map((part) => part.innerText);
  });
}
