// Tests the panel under the reference load: 50 nodes and 1,000 agents that all change each second.
//
// A run of a minute also checks the time bounds that `cargo xtask bench panel` reports. Shorter
// runs are too noisy on a busy machine.

import assert from "node:assert/strict";
import { test } from "node:test";

import { tick } from "./replay/generate.mjs";
import { setUpPanel, applyAndPaint } from "./support/harness.mjs";
import {
  p95,
  measureUnderLoad,
  watchWrites,
  readWrites,
} from "./support/load.mjs";

const { replay } = setUpPanel();

const MINUTE_S = 60;
const SECONDS = Number(process.env.COVEY_LOAD_SECONDS ?? MINUTE_S);
/** Only a run of a minute checks the time bounds. */
const IS_TIMED = SECONDS >= MINUTE_S;
/** Bound on the p95 of main-thread script time for one tick. */
const TICK_P95_MS = 8;
const HEAP_GROWTH_MIB = 10;
/** The writes to the page are counted for this many ticks. */
const TICKS = 5;

for (const place of ["home", "agents"])
  test(
    `${place} under load has no long task and keeps its memory`,
    { timeout: 180_000 },
    async (t) => {
      await replay("load", {}, async ({ page, node, go }) => {
        await go(`#/${place}`);
        const { tasks, growth, script } = await measureUnderLoad(
          page,
          node,
          SECONDS,
        );
        const tickMs = p95(script);
        t.diagnostic(
          `script of a tick p95 ${tickMs.toFixed(1)} ms, heap +${growth.toFixed(1)} MiB`,
        );
        if (IS_TIMED) {
          assert.deepEqual(tasks, []);
          const samples = script.map((ms) => ms.toFixed(1)).join(" ");
          assert.ok(
            tickMs <= TICK_P95_MS,
            `a tick takes ${tickMs} ms of: ${samples}`,
          );
        }
        assert.ok(growth <= HEAP_GROWTH_MIB, `heap grew by ${growth} MiB`);
      });
    },
  );

test("activity under load has no long task", async (t) => {
  await replay("load", {}, async ({ page, node, go }) => {
    await go("#/activity");
    const { tasks, script } = await measureUnderLoad(page, node, SECONDS / 10);
    t.diagnostic(`script of a second p95 ${p95(script).toFixed(1)} ms`);
    if (IS_TIMED) assert.deepEqual(tasks, []);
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

test(
  "ten thousand agents filter within a frame or two",
  { timeout: 120_000 },
  async () => {
    await replay("many", {}, async ({ page, go }) => {
      await go("#/agents");
      await page.locator('[role="row"][aria-rowindex="2"]').waitFor();
      const rows = await page.locator('[role="grid"] [role="row"]').count();
      assert.ok(rows < 60, `${rows} rows exist of 10,000`);
      const durationMs = await page.evaluate(async () => {
        const input = document.querySelector("[data-filter]");
        const start = performance.now();
        input.value = "planner-99";
        input.dispatchEvent(new InputEvent("input", { bubbles: true }));
        await new Promise((resolve) =>
          requestAnimationFrame(() => setTimeout(resolve)),
        );
        return performance.now() - start;
      });
      assert.equal(
        await page.locator('[role="grid"]').getAttribute("aria-rowcount"),
        "30",
      );
      if (IS_TIMED) assert.ok(durationMs < 150, `${durationMs} ms`);
    });
  },
);
