// Gives a test file one browser, and each test a panel on a real node or on a replayed node.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { after, before } from "node:test";

import { SCENES } from "../replay/scenes.mjs";
import { serve } from "../replay/server.mjs";
import { feedOf, launch, open } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import { join, NAMES, waitForLeader, TIMEOUT_MS } from "./seed.mjs";
import { until } from "./webdriver.mjs";

const AXE = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

/**
 * Returns the functions `real` and `replay`, which run a test on a new page. The test fails on
 * console errors other than `options.expected`.
 *
 * The tests of a file share a cluster of `nodes` real nodes, which `seed` prepares.
 */
export function setUpPanel({ nodes: count = 0, seed } = {}) {
  let browser;
  let cluster;
  let nodes;
  before(async () => {
    browser = await launch();
    if (count > 0) nodes = await startCluster();
  });
  after(() => Promise.all([browser?.close(), cluster?.end()]));

  async function startCluster() {
    cluster = new Cluster();
    const starts = NAMES.slice(0, count).map((name) => cluster.start(name));
    const [first, ...others] = await Promise.all(starts);
    await waitForLeader(first);
    for (const other of others) await join(first, other);
    await seed?.(first, ...others);
    return [first, ...others];
  }

  async function run(url, options, act) {
    const { page, faults, close } = await open(browser, url, options);
    try {
      await act({ page, go: (hash) => go(page, hash) });
      assert.deepEqual(
        faults.filter((fault) => !options.expected?.test(fault)),
        [],
      );
    } finally {
      await close();
    }
  }

  /** Runs `act` on the panel of the first real node. */
  function real(options, act) {
    const [node, other] = nodes;
    return run(node.panel, options, (window) => {
      window.page.setDefaultTimeout(TIMEOUT_MS);
      return act({ ...window, node, other });
    });
  }

  /** Runs `act` on a node that replays `scene`. Each command needs a recorded reply or a stub. */
  async function replay(scene, options, act) {
    const node = SCENES[scene]();
    const server = await serve(node);
    try {
      await run(server.url, options, async (window) => {
        await act({ ...window, node, server });
        assert.deepEqual([...node.unanswered], []);
      });
    } finally {
      await server.close();
    }
  }

  return { real, replay };
}

/** Opens a page, and waits until it is painted. The page removes `do` from its address. */
export async function go(page, hash) {
  await page.evaluate((hash) => {
    location.hash = hash;
  }, hash);
  const [path] = hash.split("?");
  await page.waitForFunction(
    (path) => location.hash.split("?")[0] === path,
    path,
  );
  await waitForPaint(page);
}

/** Waits until the current document is painted. */
function waitForPaint(page) {
  return page.evaluate(
    () =>
      new Promise((resolve) =>
        requestAnimationFrame(() => requestAnimationFrame(resolve)),
      ),
  );
}

/** Waits until all subscriptions are answered, animations have ended, and the page is painted. */
export async function waitUntilSettled(page) {
  await until(
    "every subscription is answered",
    () => feedOf(page).unanswered.size === 0,
  );
  await page.evaluate(async () => {
    await document.fonts.ready;
    const animations = document
      .getAnimations()
      .filter(({ effect }) => effect.getComputedTiming().endTime !== Infinity);
    await Promise.allSettled(animations.map(({ finished }) => finished));
  });
  await waitForPaint(page);
}

/** Runs `act`, which changes agents, and waits until the page has painted the change. */
export async function applyAndPaint(page, act) {
  const countPatches = () => feedOf(page).patches.get("agents") ?? 0;
  const initialCount = countPatches();
  act();
  await until("the page gets a patch", () => countPatches() > initialCount);
  await waitForPaint(page);
}

/** Returns the serious and critical findings of axe on the current page. */
export async function findSeriousFaults(page) {
  // The content security policy forbids a script element, but not an evaluated script.
  if (await page.evaluate(() => globalThis.axe === undefined))
    await page.evaluate(await readAxeSource());
  const { violations } = await page.evaluate(async () => {
    // A colour in the middle of a transition has any contrast, so motion is off meanwhile.
    const sheet = new CSSStyleSheet();
    sheet.replaceSync("* { transition: none !important; }");
    document.adoptedStyleSheets = [sheet];
    for (const animation of document.getAnimations())
      if (animation.effect.getComputedTiming().endTime !== Infinity)
        animation.finish();
    try {
      return await globalThis.axe.run(document, {
        resultTypes: ["violations"],
      });
    } finally {
      document.adoptedStyleSheets = [];
    }
  });
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(
      ({ id, nodes }) =>
        `${id}: ${nodes
          .slice(0, 3)
          .map(({ html }) => html.slice(0, 160))
          .join(" | ")}`,
    );
}

let source;
async function readAxeSource() {
  const { readFile } = await import("node:fs/promises");
  source ??= await readFile(AXE, "utf8");
  return source;
}
