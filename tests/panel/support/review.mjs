// With `COVEY_SCREENSHOTS=1`, saves screenshots of the screens that a test reaches, for review.

import { mkdirSync } from "node:fs";

import { SIZES } from "./browser.mjs";
import { expectAccessible, waitUntilSettled } from "./harness.mjs";

const OUT = new URL("../out/", import.meta.url).pathname;
/** Size and theme of each screenshot. */
const SCREENSHOT_STYLES = [
  ["desk", "light"],
  ["desk", "dark"],
  ["phone", "light"],
];

/** Checks the current screen with axe, and takes its screenshots. */
export async function review(page, name, part) {
  await expectAccessible(page, name);
  await takeScreenshot(page, name, part);
}

/** Takes screenshots of `page`, scrolled to `part`: on a desktop in both themes, and on a phone. */
export async function takeScreenshot(page, name, part) {
  if (process.env.COVEY_SCREENSHOTS !== "1") return;

  mkdirSync(OUT, { recursive: true });
  await dismissNotices(page);
  const viewport = page.viewportSize();
  for (const [size, theme] of SCREENSHOT_STYLES) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme: theme });
    await waitUntilSettled(page);
    await part?.evaluate((element) => element.scrollIntoView());
    await page.screenshot({ path: `${OUT}${name}-${size}-${theme}.png` });
  }
  await page.setViewportSize(viewport);
}

/** Closes the notices, which cover a part of the page. */
async function dismissNotices(page) {
  await page.evaluate(() => {
    for (const button of document.querySelectorAll(
      '[aria-label="Notices"] [aria-label="Dismiss"]',
    ))
      button.click();
  });
}
