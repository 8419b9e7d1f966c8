// Starts the browser under test, and collects the faults of each page.

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

import { chromium } from "playwright";

import { TIMEOUT_MS } from "./seed.mjs";

/** Every page must read well at these sizes. */
export const SIZES = {
  desk: { width: 1440, height: 900 },
  tablet: { width: 1024, height: 768 },
  phone: { width: 390, height: 844 },
};
/** A test that names no size runs in a window between a desk and a tablet. */
const DEFAULT_VIEWPORT = { width: 1280, height: 800 };

/** The headless shell comes first, because it opens a page with far less work. */
const CHROMIUM_NAMES = [
  "chromium-headless-shell",
  "chrome-headless-shell",
  "chromium",
  "chromium-browser",
  "google-chrome",
];

function findChromium() {
  if (process.env.CHROMIUM) return process.env.CHROMIUM;

  for (const name of CHROMIUM_NAMES) {
    for (const folder of (process.env.PATH ?? "").split(delimiter)) {
      const path = join(folder, name);
      if (existsSync(path)) return path;
    }
  }
  throw new Error(
    "Chromium is not on PATH. Install it, or set CHROMIUM to its executable.",
  );
}

export function launch(furtherArguments = []) {
  return chromium.launch({
    executablePath: findChromium(),
    args: [
      "--no-sandbox",
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      ...furtherArguments,
    ],
  });
}

const feeds = new WeakMap();

/** Returns the unanswered subscriptions and requests of a page, and its number of patches by topic. */
export function feedOf(page) {
  return feeds.get(page);
}

function listen(page) {
  const feed = { unanswered: new Set(), patches: new Map() };
  feeds.set(page, feed);

  page.on("request", (request) => feed.unanswered.add(request));
  for (const end of ["requestfinished", "requestfailed"])
    page.on(end, (request) => feed.unanswered.delete(request));

  page.on("websocket", (socket) => {
    feed.unanswered.clear();
    socket.on("framesent", ({ payload }) => {
      const { subscribe, unsubscribe } = JSON.parse(String(payload));
      if (subscribe) feed.unanswered.add(subscribe.id);
      else feed.unanswered.delete(unsubscribe);
    });
    socket.on("framereceived", ({ payload }) => {
      for (const { kind, id, topic } of JSON.parse(String(payload))) {
        feed.unanswered.delete(id);
        if (kind === "patch")
          feed.patches.set(topic, (feed.patches.get(topic) ?? 0) + 1);
      }
    });
  });
}

/** Opens `url`, and collects faults: console errors, and requests to other hosts. */
export async function open(
  browser,
  url,
  { size, theme = "light", ...contextOptions } = {},
) {
  const context = await browser.newContext({
    viewport: size ? SIZES[size] : DEFAULT_VIEWPORT,
    colorScheme: theme,
    bypassCSP: false,
    ...contextOptions,
  });
  context.setDefaultTimeout(TIMEOUT_MS);

  const page = await context.newPage();
  const faults = [];
  listen(page);
  page.on("console", (message) => {
    // Each start of a container can cause this, and the panel repeats its read.
    if (message.text().includes("ERR_NETWORK_CHANGED")) return;
    if (message.type() === "error" || message.type() === "warning")
      faults.push(message.text());
  });
  page.on("pageerror", (error) => faults.push(String(error)));
  page.on("request", (request) => {
    const { hostname } = new URL(request.url());
    if (hostname !== "127.0.0.1")
      faults.push(`foreign request: ${request.url()}`);
  });

  await page.goto(url);
  await page.waitForFunction(
    () =>
      document.querySelector("main h1") !== null &&
      document.querySelector("main .page > .loading") === null,
  );
  return { page, faults, close: () => context.close() };
}
