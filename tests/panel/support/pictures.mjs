// `npm run pictures` makes the pictures of the documents from real nodes: the first start, Home of a
// household, an agent's page, and a film of a pulled plug. It needs `ffmpeg`, and an idle machine.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join as joinPath } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { launch, open } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import { go, waitUntilSettled } from "./harness.mjs";
import { findCard, findChip } from "./home.mjs";
import { sendTraffic, startHousehold, startJobs } from "./household.mjs";
import { join, TIMEOUT_MS, waitForLeader } from "./seed.mjs";
import { pictureStackForm } from "./stack_picture.mjs";

const DOCS = new URL("../../../docs/", import.meta.url).pathname;
const VIEWPORT = { width: 1280, height: 800 };
/** Time in which the sparklines and the requests of a minute fill. */
const WARM_UP_MS = 85_000;
/** Duration of the film before the loss, and after the story. */
const LEAD_MS = 2_000;
const TAIL_MS = 5_000;
/** A palette of the film's own colours, without dithering, keeps the file small. */
const FILTER =
  "fps=15,scale=960:-1:flags=lanczos,split[a][b];[a]palettegen=128[p];[b][p]paletteuse=dither=none";

// Fails before the long wait if ffmpeg is missing.
execFileSync("ffmpeg", ["-version"]);
const cluster = new Cluster();
const browser = await launch();
let stopTraffic;
try {
  const studio = await cluster.start("studio");
  const attic = await cluster.start("attic");
  const laptop = await cluster.start("laptop");
  const { page } = await open(browser, studio.panel, { viewport: VIEWPORT });
  page.setDefaultTimeout(TIMEOUT_MS);
  for (const { name } of [attic, laptop])
    await page.getByRole("button", { name: `Ask to join ${name}` }).waitFor();
  await page.screenshot({ path: `${DOCS}first-run.png` });
  await pictureStackForm(page, `${DOCS}stack-form.png`);

  await waitForLeader(studio);
  for (const node of [attic, laptop]) await join(studio, node, "admin");
  await startHousehold({ studio, attic, laptop });
  stopTraffic = sendTraffic(studio);
  await startJobs(studio);
  await pause(WARM_UP_MS);
  await page.screenshot({ path: `${DOCS}panel.png` });

  await go(page, "#/agents/photos");
  await page.locator("main canvas").first().waitFor();
  await waitUntilSettled(page);
  await page.screenshot({ path: `${DOCS}agent.png` });
  await go(page, "#/");

  await film(page, `${DOCS}failover.gif`, async () => {
    await findChip(findCard(page, "laptop"), "wiki").waitFor();
    await pause(LEAD_MS);
    await laptop.kill();
    const story = page.getByRole("status", { name: "Recent moves" });
    await story.getByText("wiki").waitFor();
    await pause(TAIL_MS);
  });
} finally {
  stopTraffic?.();
  await browser.close();
  await cluster.end();
}

/** Records the page in real time while `act` runs, and writes a GIF to `path`. */
async function film(page, path, act) {
  const client = await page.context().newCDPSession(page);
  const frames = [];
  client.on("Page.screencastFrame", ({ data, metadata, sessionId }) => {
    const file = joinPath(cluster.home, `frame-${frames.length}.png`);
    writeFileSync(file, data, "base64");
    frames.push({ file, at: metadata.timestamp });
    // The last acknowledgement may follow the end of the recording.
    client.send("Page.screencastFrameAck", { sessionId }).catch(() => {});
  });
  await client.send("Page.startScreencast", { format: "png" });
  await act();
  await client.detach();
  const entries = frames.map(({ file, at }, i) => {
    const seconds = (frames[i + 1]?.at ?? at + 1) - at;
    return `file '${file}'\nduration ${Math.max(0.001, seconds).toFixed(3)}\n`;
  });
  const list = joinPath(cluster.home, "frames.txt");
  writeFileSync(list, entries.join(""));
  const input = ["-f", "concat", "-safe", "0", "-i", list];
  execFileSync("ffmpeg", ["-y", "-v", "error", ...input, "-vf", FILTER, path]);
}
