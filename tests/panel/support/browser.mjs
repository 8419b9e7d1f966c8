// Starts the browser under test, and collects the faults of each page.

import { chromium } from "playwright-core";

/** Every page must read well at these sizes. */
export const SIZES = {
  desk: { width: 1440, height: 900 },
  tablet: { width: 1024, height: 768 },
  phone: { width: 390, height: 844 },
};
/** A test that names no size runs in a window between a desk and a tablet. */
const DEFAULT_VIEWPORT = { width: 1280, height: 800 };

export function launch(furtherArguments = []) {
  return chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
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

/** Returns the unanswered subscriptions of a page, and its number of patches by topic. */
export function feedOf(page) {
  return feeds.get(page);
}

function listen(page) {
  const feed = { unanswered: new Set(), patches: new Map() };
  feeds.set(page, feed);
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
  const page = await context.newPage();
  const faults = [];
  listen(page);
  page.on("console", (message) => {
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
  await page.locator("nav").waitFor();
  await page.locator("main h1").first().waitFor({ state: "attached" });
  return { page, faults, close: () => context.close() };
}
