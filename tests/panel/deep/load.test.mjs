// Tests the panel under the reference load: 50 nodes and 1,000 agents that all change each second.
//
// The tests check what the panel keeps and writes. `measure.mjs` takes the times, for
// `cargo xtask bench panel`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tick } from "../replay/generate.mjs";
import { expect } from "../support/expect.mjs";
import { setUpPanel, waitUntilSettled } from "../support/harness.mjs";
import {
  measureHeapGrowth,
  readWrites,
  watchWrites,
} from "../support/load.mjs";
import { waitUntil } from "../support/seed.mjs";

const { replay } = setUpPanel();

/** Number of seconds of the cluster that are replayed, as fast as the page paints them. */
const SECONDS = Number(process.env.COVEY_LOAD_SECONDS ?? 60);
const HEAP_GROWTH_MIB = 10;
/** The writes to the page are counted for this many ticks. */
const TICKS = 5;
const WEEK_MS = 7 * 24 * 3_600_000;
/** Selects the rows of the table, without its head. */
const ROWS = '[role="grid"] [role="row"]:has([role="gridcell"])';

for (const place of ["home", "agents"])
  test(`${place} under load keeps its memory`, async () => {
    await replay("load", {}, async ({ page, node, go }) => {
      await go(`#/${place}`);
      const growth = await measureHeapGrowth(page, node, SECONDS);
      assert.ok(growth <= HEAP_GROWTH_MIB, `heap grew by ${growth} MiB`);
    });
  });

test("a tick writes only the changes of visible rows", async () => {
  // A tick changes the restarts, which a narrower window does not show.
  await replay("load", { size: "desk" }, async ({ page, node, go }) => {
    // The text of such an age stays the same during the test.
    const since = Date.now() - WEEK_MS;
    node.setRows(
      "agents",
      node.rows("agents").map((row) => ({ ...row, since, restarts: 0 })),
    );
    await go("#/agents");
    tick(node);
    await waitForRestarts(page, 1);
    const rows = await page.locator(ROWS).count();

    await watchWrites(page);
    for (let second = 1; second <= TICKS; second += 1) {
      tick(node);
      await waitForRestarts(page, 1 + second);
    }

    await expect
      .poll(() => readWrites(page))
      .toEqual({
        texts: rows * TICKS,
        others: [],
      });
  });
});

test("ten thousand agents are filtered, and only visible rows exist", async () => {
  await replay("many", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.locator('[role="row"][aria-rowindex="2"]').waitFor();
    await expect.poll(() => page.getByRole("row").count()).toBeLessThan(60);
    await page.locator("[data-filter]").fill("planner-99");
    await page.locator('[role="grid"][aria-rowcount="30"]').waitFor();
  });
});

/** Waits until the table is filled, and each of its rows shows `count` restarts. */
async function waitForRestarts(page, count) {
  await waitUntil(`each row shows ${count} restarts`, async () => {
    const titles = await page.getByRole("columnheader").allInnerTexts();
    const column = `[aria-colindex="${titles.indexOf("Restarts") + 1}"]`;
    const texts = await page.locator(`${ROWS} ${column}`).allInnerTexts();
    return texts.length > 0 && texts.every((text) => text === String(count));
  });
  await waitUntilSettled(page);
}
