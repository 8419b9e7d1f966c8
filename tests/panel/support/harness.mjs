// Gives a test file one browser, and each test its own windows on its own real or replayed nodes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { after, before } from "node:test";

import { SCENES } from "../replay/scenes.mjs";
import { serve } from "../replay/server.mjs";
import { feedOf, launch, open } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import { expect } from "./expect.mjs";
import { join, NAMES, waitForLeader, waitUntil } from "./seed.mjs";

const AXE = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

/** Options of `real` for three computers with equal rights. */
export const THREE_ADMINS = { names: ["studio", "kitchen", "attic"] };

/**
 * Returns the functions that run a test: `replay`, `real` and `withCluster`.
 *
 * A test fails on console errors that do not match the option `expected`. Options that these
 * functions do not name go to {@link open}.
 */
export function setUpPanel() {
  let browser;
  before(async () => {
    browser = await launch();
  });
  after(() => browser?.close());

  /** Runs `act` with a function that opens a window, and closes all windows afterwards. */
  async function withWindows({ expected, ...options }, act) {
    const windows = [];
    async function openUrl(url) {
      const window = await open(browser, url, {
        reducedMotion: "reduce",
        ...options,
      });
      windows.push(window);
      return { ...window, go: (hash) => go(window.page, hash) };
    }

    try {
      await act(openUrl);

      const faults = windows.flatMap((window) => window.faults);
      assert.deepEqual(
        faults.filter((fault) => !expected?.test(fault)),
        [],
      );
    } catch (error) {
      for (const { page } of windows) await printPage(page);
      throw error;
    } finally {
      for (const window of windows) await window.close();
    }
  }

  /** Runs `act` on a node that replays `scene`. Each command needs a recorded reply or a stub. */
  async function replay(scene, options, act) {
    const node = SCENES[scene]();
    const server = await serve(node);

    try {
      await withWindows(options, async (openUrl) => {
        // A key press waits for no element, so the page needs all its data before the test begins.
        const openWindow = async () => {
          const window = await openUrl(server.url);
          await waitUntilSettled(window.page);
          return window;
        };
        await act({ ...(await openWindow()), node, server, openWindow });
        assert.deepEqual([...node.unanswered], []);
      });
    } finally {
      await server.close();
    }
  }

  /** Runs `act` with an empty cluster, for a test that starts and joins its nodes itself. */
  async function withCluster({ env, ...options }, act) {
    const cluster = new Cluster(env);

    try {
      await withWindows(options, (openUrl) => {
        const openWindow = async (node) => ({
          ...(await openUrl(node.panel)),
          name: node.name,
        });
        return act({ cluster, openWindow });
      });
    } catch (error) {
      console.error(cluster.logs());
      throw error;
    } finally {
      await cluster.end();
    }
  }

  /**
   * Runs `act` on the panel of the first node of a new cluster. The cluster has a number of `nodes`,
   * or nodes with `names`. The others join with `role`, by default as admins, and `seed` then prepares them all.
   */
  function real(
    { nodes: count = 1, names = NAMES.slice(0, count), role, seed, ...options },
    act,
  ) {
    return withCluster(options, async ({ cluster, openWindow }) => {
      const nodes = await startMembers(cluster, names, role);
      await seed?.(...nodes);

      const [node, other] = nodes;
      const window = await openWindow(node);
      const openAllWindows = () =>
        Promise.all([window, ...nodes.slice(1).map(openWindow)]);
      await act({
        ...window,
        node,
        other,
        cluster,
        openWindow,
        openAllWindows,
      });
    });
  }

  return { real, replay, withCluster };
}

/** Starts nodes, joins them to the first, and waits until each sees all. */
async function startMembers(cluster, names, role) {
  const nodes = await Promise.all(names.map((name) => cluster.start(name)));
  const [first, ...others] = nodes;
  await waitForLeader(first);
  for (const other of others) await join(first, other, role);

  for (const node of others) {
    await waitUntil(`${node.name} sees all nodes`, async () => {
      const rows = await node.call("node.list");
      return (
        rows.filter(({ state }) => state === "alive").length === nodes.length
      );
    });
  }
  return nodes;
}

/** Prints the address and the text of a page, for a failed test. */
async function printPage(page) {
  const text = await page.locator("body").innerText().catch(String);
  console.error(`--- ${page.url()}\n${text.replaceAll(/\s*\n\s*/g, " | ")}`);
}

/** Presses keys with the same time stamp, so that a busy machine cannot break up their sequence. */
export async function pressSequence(page, ...keys) {
  const session = await page.context().newCDPSession(page);
  const timestamp = Date.now() / 1_000;

  for (const key of keys)
    for (const type of ["keyDown", "keyUp"])
      await session.send("Input.dispatchKeyEvent", { type, key, timestamp });
  await session.detach();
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

/** Waits until all requests are answered, animations have ended, and the page is painted. */
export async function waitUntilSettled(page) {
  await waitUntil(
    "every subscription and request is answered",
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
  await waitUntil("the page gets a patch", () => countPatches() > initialCount);
  await waitForPaint(page);
}

/** Asserts that axe finds nothing serious on the current page. */
export function expectAccessible(page, message) {
  return expect.poll(() => findSeriousFaults(page), message).toEqual([]);
}

/** Returns the serious and critical findings of axe on the current page. */
export async function findSeriousFaults(page) {
  // The content security policy forbids a script element, but not an evaluated script.
  if (await page.evaluate(() => globalThis.axe === undefined))
    await page.evaluate(readFileSync(AXE, "utf8"));
  const { violations } = await page.evaluate(async () => {
    // A colour in the middle of a transition has any contrast, so motion is off meanwhile.
    const sheet = new CSSStyleSheet();
    sheet.replaceSync("* { transition: none !important; }");
    document.adoptedStyleSheets.push(sheet);
    for (const animation of document.getAnimations())
      if (animation.effect.getComputedTiming().endTime !== Infinity)
        animation.finish();
    try {
      return await globalThis.axe.run(document, {
        resultTypes: ["violations"],
      });
    } finally {
      document.adoptedStyleSheets = document.adoptedStyleSheets.filter(
        (other) => other !== sheet,
      );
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
