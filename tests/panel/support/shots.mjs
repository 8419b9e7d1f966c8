// `npm run shots -- [FILTER]` takes screenshots of every page in every scene, for review.

import { mkdirSync } from "node:fs";

import { SCENES } from "../replay/scenes.mjs";
import { serve } from "../replay/server.mjs";
import { launch, open, SIZES } from "./browser.mjs";
import { go, waitUntilSettled } from "./harness.mjs";
import { VIEWS } from "./views.mjs";

const OUT = new URL("../out/", import.meta.url).pathname;

const filter = process.argv[2] ?? "";
mkdirSync(OUT, { recursive: true });
const browser = await launch();
for (const [scene, hashes] of Object.entries(VIEWS)) {
  const server = await serve(SCENES[scene]());
  for (const size of Object.keys(SIZES)) {
    for (const theme of ["light", "dark"]) {
      const nameOf = (hash) =>
        `${scene}-${hash}-${size}-${theme}`.replaceAll(/\W+/g, "-");
      const selectedHashes = hashes.filter((hash) =>
        nameOf(hash).includes(filter),
      );
      if (selectedHashes.length === 0) continue;
      const { page, faults, close } = await open(browser, server.url, {
        size,
        theme,
      });
      for (const hash of selectedHashes) {
        await go(page, hash);
        await waitUntilSettled(page);
        await page.screenshot({ path: `${OUT}${nameOf(hash)}.png` });
      }
      for (const fault of faults)
        console.log(`${scene} ${size} ${theme}: ${fault}`);
      await close();
    }
  }
  await server.close();
}
await browser.close();
