// Tests the panel under the reference load: 50 nodes and 1,000 agents that all change each second.
//
// The tests check what the panel keeps and writes. `measure.mjs` takes the times, for
// `cargo xtask bench panel`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tick } from "./replay/generate.mjs";
import { setUpPanel, applyAndPaint } from "./support/harness.mjs";
import { measureHeapGrowth, watchWrites, readWrites } from "./support/load.mjs";

const { replay } = setUpPanel();

/** Number of seconds of the cluster that are replayed, as fast as the page paints them. */
const SECONDS = Number(process.env.COVEY_LOAD_SECONDS ?? 60);
const HEAP_GROWTH_MIB = 10;
/** The writes to the page are counted for this many ticks. */
const TICKS = 5;

for (const place of ["home", "agents"])
  test(`${place} under load keeps its memory`, async () => {
    await replay("load", {}, async ({ page, node, go }) => {
      await go(`#/${place}`);
      const growth = await measureHeapGrowth(page, node, SECONDS);
      assert.ok(growth <= HEAP_GROWTH_MIB, `heap grew by ${growth} MiB`);
    });
  });

test("a tick writes only the changes of visible rows", async () => {
  await replay("load", {}, async ({ page, node, go }) => {
    await go("#/agents");
    await applyAndPaint(page, () => tick(node));
    const rows = await page.locator('[role="grid"] [role="row"]').count();
    await watchWrites(page);
    for (let second = 0; second < TICKS; second += 1) {
      await applyAndPaint(page, () => tick(node));
    }
    const { texts, others: otherWrites } = await readWrites(page);
    assert.deepEqual(otherWrites, []);
    // Two texts change in each row: the restarts and the age.
    const maxTexts = 2 * rows * (TICKS + 1);
    assert.ok(
      texts >= rows && texts <= maxTexts,
      `${texts} texts of ${maxTexts}`,
    );
  });
});

test("ten thousand agents are filtered, and only visible rows exist", async () => {
  await replay("many", {}, async ({ page, go }) => {
    await go("#/agents");
    await page.locator('[role="row"][aria-rowindex="2"]').waitFor();
    const rows = await page.locator('[role="grid"] [role="row"]').count();
    assert.ok(rows < 60, `${rows} rows exist of 10,000`);
    await page.locator("[data-filter]").fill("planner-99");
    await page.locator('[role="grid"][aria-rowcount="30"]').waitFor();
  });
});
