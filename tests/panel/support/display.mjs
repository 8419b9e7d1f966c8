// Runs a virtual display whose frame buffer is a file, so that reading does not disturb it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

/** The screen is as large as the window of the app. */
const SCREEN = "1280x800x24";
/** Distance between the pixel rows that are read. Text is higher than that. */
const ROW_STEP = 6;
/** An empty window has fewer colours than this, and a line of smooth text has more. */
const MIN_COLOURS = 16;
const POLL_INTERVAL_MS = 2;
/** Indexes of header fields in an XWD file, which are big-endian numbers of 32 bits. */
const XWD = { header: 0, height: 5, bytesPerLine: 12, colours: 19 };
const XWD_COLOUR_BYTES = 12;

export class Display {
  #folder = mkdtempSync(join(tmpdir(), "covey-display-"));
  #server;

  /** Starts a display, and waits until it accepts windows. */
  static async open() {
    const display = new Display();
    const args = ["-displayfd", "3", "-screen", "0", SCREEN, "-nolisten"];
    display.#server = spawn(
      "Xvfb",
      [...args, "tcp", "-fbdir", display.#folder],
      { stdio: ["ignore", "ignore", "ignore", "pipe"] },
    );
    const [number] = await once(display.#server.stdio[3], "data");
    display.name = `:${String(number).trim()}`;
    return display;
  }

  get #screenshot() {
    return join(this.#folder, "Xvfb_screen0");
  }

  /**
   * Waits until a window shows more than its background. Returns that time on the clock of
   * `performance.now`.
   */
  async waitForPaint(timeoutMs) {
    const header = readFileSync(this.#screenshot).subarray(0, 100);
    const readField = (index) => header.readUInt32BE(4 * index);
    const start =
      readField(XWD.header) + readField(XWD.colours) * XWD_COLOUR_BYTES;
    const row = new Uint32Array(readField(XWD.bytesPerLine) / 4);
    const deadline = performance.now() + timeoutMs;
    const file = openSync(this.#screenshot);
    try {
      while (performance.now() < deadline) {
        const colours = new Set();
        for (let y = 0; y < readField(XWD.height); y += ROW_STEP) {
          readSync(file, row, 0, row.byteLength, start + y * row.byteLength);
          for (const pixel of row) colours.add(pixel);
        }
        if (colours.size > MIN_COLOURS) return performance.now();
        await pause(POLL_INTERVAL_MS);
      }
    } finally {
      closeSync(file);
    }
    throw new Error(`nothing was painted within ${timeoutMs} ms`);
  }

  async close() {
    this.#server.kill();
    await once(this.#server, "exit");
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
