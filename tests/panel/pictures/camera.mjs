// Frames a page, and saves pictures and films of it in `docs/pictures/`.

import { execFileSync } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { feedOf } from "../support/browser.mjs";
import { go, waitUntilSettled } from "../support/harness.mjs";

const FOLDER = join(import.meta.dirname, "../../../docs/pictures");

export const WINDOW = { width: 1200, height: 720 };
/** Window whose text stays legible at half the width of the README. */
export const SMALL_WINDOW = { width: 960, height: 530 };
/** Like `SMALL_WINDOW`, with room for charts. */
export const CHART_WINDOW = { width: 960, height: 790 };
/** Window in which a dialog or a section fits without scrolling. */
export const TALL_WINDOW = { width: 1100, height: 1400 };
/** Pixels of a picture for each CSS pixel. */
export const SCALE = 1.25;
/** Margin around a dialog or a section, in CSS pixels. */
const MARGIN = 8;
/** Time for the previews that a form requests after the last key. */
const PREVIEW_MS = 700;

/** A palette of the picture's own colours, without dithering, keeps the file small. */
const PALETTE = "split[a][b];[a]palettegen=128[p];[b][p]paletteuse=dither=none";

export const findDialog = (page) => page.getByRole("dialog");
export const findSection = (page, name) =>
  page.getByRole("region", { name, exact: true });

/** Presses the first button whose name contains `name`. */
export const press = (part, name) =>
  part.getByRole("button", { name }).first().click();

/** Waits until `part` shows `text`. */
export const see = (part, text) =>
  part.getByText(text).filter({ visible: true }).first().waitFor();

/** Shows the page at `hash` in a window of the given size. */
export async function show(page, hash, size = TALL_WINDOW) {
  await page.setViewportSize(size);
  await go(page, hash);
  await waitUntilSettled(page);
}

/** Waits until the CPU gauges no longer show the opening of the window. */
export const waitForCalm = () => pause(4_000);

/** Saves a picture of a page or a locator, without the traces of pointer and focus. */
export async function photograph(subject, name) {
  const page = subject.page?.() ?? subject;
  await page.mouse.move(0, 0);
  await page.evaluate(() => document.activeElement.blur());

  await pause(PREVIEW_MS);
  // A tab that the panel has opened has no feed.
  if (feedOf(page)) await waitUntilSettled(page);

  const clip = subject === page ? undefined : await frame(subject);
  encode(["-i", "-"], PALETTE, `${name}.png`, await page.screenshot({ clip }));
}

/** Returns the area of `part` with a margin, and hides the page behind a dialog. */
async function frame(part) {
  await part.evaluate(() => {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync("dialog::backdrop { background: #eceff2 !important; }");
    document.adoptedStyleSheets.push(sheet);
  });

  const { x, y, width, height } = await part.boundingBox();
  return {
    x: x - MARGIN,
    y: y - MARGIN,
    width: width + 2 * MARGIN,
    height: height + 2 * MARGIN,
  };
}

/** Records the page in real time while `act` runs, and saves a GIF. */
export async function film(page, name, act) {
  const folder = mkdtempSync("/srv/film-");
  const client = await page.context().newCDPSession(page);
  const frames = [];
  client.on("Page.screencastFrame", ({ data, metadata, sessionId }) => {
    const file = join(folder, `${frames.length}.png`);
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
  // A viewer that plays no animations shows the first frame, so the film opens with its outcome.
  entries.unshift(`file '${frames.at(-1).file}'\nduration 2\n`);

  const list = join(folder, "frames.txt");
  writeFileSync(list, entries.join(""));

  const filter = `fps=12,scale=960:-1:flags=lanczos,${PALETTE}`;
  encode(["-f", "concat", "-safe", "0", "-i", list], filter, `${name}.gif`);
}

function encode(source, filter, file, input) {
  const args = [
    "-y",
    "-v",
    "error",
    ...source,
    "-vf",
    filter,
    join(FOLDER, file),
  ];
  execFileSync("ffmpeg", args, { input });
}
