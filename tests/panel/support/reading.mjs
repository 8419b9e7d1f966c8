// Reads the page Home for another program. For each input line, prints the statements of the page
// as a line of JSON.

import { createInterface } from "node:readline";

import { launch, open } from "./browser.mjs";

const browser = await launch();
const { page } = await open(browser, process.argv[2]);
for await (const _ of createInterface({ input: process.stdin }))
  console.log(JSON.stringify(await page.evaluate(readPage)));
await browser.close();

/** Runs in the page, and returns its statements about the cluster. */
async function readPage() {
  const health = 'main [aria-label="Health"]';
  // A long list of problems is folded.
  document.querySelector(`${health} .more [aria-expanded="false"]`)?.click();
  await new Promise((resolve) => setTimeout(resolve));
  const readText = (element) => element.innerText.replace(/\s+/g, " ").trim();
  const readTexts = (selector) =>
    [...document.querySelectorAll(selector)].map(readText);
  const cards = document.querySelectorAll("main [data-computer]");
  const isLive = readTexts("main h1").length > 0;
  return {
    link: isLive ? "Live" : "Offline",
    badge: readTexts('nav a[title="Home"] .unseen').join(),
    headline: readTexts("main h1").join(),
    problems: readTexts(`${health} .what`),
    nodes: Object.fromEntries(
      [...cards].map((card) => [
        readText(card.querySelector("h2")),
        readText(card.querySelector(".condition")),
      ]),
    ),
  };
}
