// The household has run for long enough to fill the charts.

import { setTimeout as pause } from "node:timers/promises";

import { SIZES } from "../../support/browser.mjs";
import {
  CHART_WINDOW,
  see,
  show,
  SMALL_WINDOW,
  waitForCalm,
  WINDOW,
} from "../camera.mjs";

/** Time in which the charts fill, without the load of taking pictures. */
const WARM_UP_MS = 50_000;
/** Time span of the charts of load. */
const CHART_MS = 100_000;

export function prepare() {
  return pause(WARM_UP_MS);
}

/** Returns a picture of the whole window at `hash`, once it shows `text`. */
function windowAt(hash, text, size = WINDOW) {
  return async (page) => {
    await show(page, hash, size);
    await see(page.getByRole("main"), text);
    return page;
  };
}

export const pictures = {
  async home(page) {
    await show(page, "#/", WINDOW);
    await waitForCalm();
    return page;
  },

  async load(page) {
    const to = Date.now();
    await show(page, `#/load?from=${to - CHART_MS}&to=${to}`, {
      ...CHART_WINDOW,
      width: 1_180,
      height: 1_040,
    });
    await see(page, "film");
    return page;
  },

  phone: windowAt("#/", "kitchen", SIZES.phone),
  agents: windowAt("#/agents", "photos", SMALL_WINDOW),
  agent: windowAt("#/agents/photos", "Uptime", { ...WINDOW, height: 634 }),
  stack: windowAt("#/agents/library", "postgres:17", {
    ...WINDOW,
    height: 562,
  }),
  computers: windowAt("#/computers", "laptop", { ...WINDOW, width: 1340 }),
  jobs: windowAt("#/jobs", "film", { ...WINDOW, height: 480 }),
  models: windowAt("#/models", "gemma3", { ...WINDOW, height: 860 }),
};
