// Checks a page for serious findings of axe, for overflow, and for jargon.

import { SIZES } from "./browser.mjs";
import { expect } from "./expect.mjs";
import { findSeriousFaults, go, waitUntilSettled } from "./harness.mjs";

export const STYLES = [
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

/** Opens `hash` in one of the `STYLES`, and asserts that the page has no flaw. */
export async function checkPage(page, hash, { size, theme }) {
  await page.setViewportSize(SIZES[size]);
  await page.emulateMedia({ colorScheme: theme });
  await go(page, hash);
  await waitUntilSettled(page);

  const findFlaws = async () => [
    ...(await findSeriousFaults(page)),
    ...(await findSidewaysScrolling(page)),
    ...(hash.includes("tab=developer") ? [] : await findJargon(page)),
  ];
  await expect.poll(findFlaws, `${hash}, ${size}, ${theme}`).toEqual([]);
}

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
