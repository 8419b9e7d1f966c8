// Reads the page Home for another program. For each input line, prints the statements of the page
// as a line of JSON.

import { createInterface } from "node:readline";

import { launch, open } from "./browser.mjs";

const browser = await launch();
const { page } = await open(browser, process.argv[2]);
for await (const _ of createInterface({ input: process.stdin }))
  console.log(JSON.stringify(await page.evaluate(read)));
await browser.close();

/** In the page: its statements about the cluster. */
function read() {
  const text = (of) => of.innerText.replace(/\s+/g, " ").trim();
  const texts = (selector) =>
    [...document.querySelectorAll(selector)].map(text);
  const nodes = document.querySelectorAll(
    'main table[aria-label="Computers"] tbody tr',
  );
  return {
    link: texts("header .live").join(),
    bar: texts("footer .item").join(", "),
    headline: texts("main .headline > span:last-child").join(),
    problems: texts("main .what"),
    nodes: Object.fromEntries(
      [...nodes].map((node) => [
        text(node.querySelector("a")),
        text(node.querySelector(".status")),
      ]),
    ),
  };
}
