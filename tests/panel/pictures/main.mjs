// `npm run pictures` makes all pictures in `docs/pictures/`; `npm run pictures home load` makes two.
// It needs root, Docker with `docker-compose`, a static `busybox`, `tini`, `ffmpeg`, and an idle machine.
// The picture `address` also needs `pebble`, BIND and `nsupdate`.
//
// The nodes, their network and Docker are real. The services, images and models are stand-ins.

import { launch, open } from "../support/browser.mjs";
import { photograph, SCALE } from "./camera.mjs";
import { COMPUTERS, kitchen } from "./computers.mjs";
import * as address from "./scenes/address.mjs";
import * as alone from "./scenes/alone.mjs";
import * as backup from "./scenes/backup.mjs";
import * as calls from "./scenes/calls.mjs";
import * as compose from "./scenes/compose.mjs";
import * as decisions from "./scenes/decisions.mjs";
import * as household from "./scenes/household.mjs";
import * as overview from "./scenes/overview.mjs";
import * as settings from "./scenes/settings.mjs";
import * as trouble from "./scenes/trouble.mjs";

/**
 * Each scene continues from the one before it. Its `prepare` changes the cluster, and each of its
 * `pictures` returns the page or the part to photograph, or nothing if it saves its own file.
 */
const SCENES = [
  alone,
  compose,
  household,
  backup,
  settings,
  overview,
  decisions,
  trouble,
  calls,
  address,
];

const names = SCENES.flatMap(({ pictures }) => Object.keys(pictures));
const pending = new Set(
  process.argv.length > 2 ? process.argv.slice(2) : names,
);
for (const name of pending)
  if (!names.includes(name))
    throw new Error(`"${name}" is not one of: ${names.join(", ")}`);

const browser = await launch(["--font-render-hinting=none"]);
await Promise.all(COMPUTERS.map((computer) => computer.start()));

for (const { prepare, pictures } of SCENES) {
  if (pending.size === 0) break;

  await prepare?.();
  for (const [name, arrange] of Object.entries(pictures))
    if (pending.delete(name)) await take(name, arrange);
}

await browser.close();
// The sandbox ends the nodes and Docker.
process.exit();

/** Takes a picture in a new window. A failure does not stop the other pictures. */
async function take(name, arrange) {
  const { page, close } = await open(browser, kitchen.panel, {
    deviceScaleFactor: SCALE,
  });
  try {
    const subject = await arrange(page);
    if (subject) await photograph(subject, name);
    console.log(`${Math.round(process.uptime())} s: ${name}`);
  } catch (error) {
    console.error(
      `${name} failed:`,
      error,
      await page.locator("body").ariaSnapshot(),
    );
    process.exitCode = 1;
  } finally {
    await close();
  }
}
