// The laptop loses its power.

import { setTimeout as pause } from "node:timers/promises";

import { findCard, findChip } from "../../support/home.mjs";
import { findAgent, waitUntil } from "../../support/seed.mjs";
import { film, findSection, see, show, WINDOW } from "../camera.mjs";
import { kitchen, laptop } from "../computers.mjs";

/** Duration of the film before the loss, and after the move. */
const LEAD_MS = 2_000;
const TAIL_MS = 5_000;

export const pictures = {
  async failover(page) {
    await show(page, "#/", WINDOW);
    await findChip(findCard(page, "laptop"), "wiki").waitFor();

    await film(page, "failover", async () => {
      await pause(LEAD_MS);
      await laptop.cutPower();
      await see(page.getByRole("status", { name: "Recent moves" }), "moved");
      await pause(TAIL_MS);
    });
  },

  async uptime(page) {
    await loseLaptop();
    await show(page, "#/agents/wiki");
    const section = findSection(page, "Uptime");
    await see(section, "laptop");
    return section;
  },

  async problems(page) {
    await loseLaptop();
    await show(page, "#/", WINDOW);
    await see(page, "Dismiss");
    return page;
  },
};

/** Cuts the power of the laptop if it is still on, and waits until its wiki runs elsewhere. */
async function loseLaptop() {
  await laptop.cutPower();
  await waitUntil("wiki has moved", async () => {
    const { node, phase } = await findAgent(kitchen, "wiki");
    return node !== laptop.id && phase === "running";
  });
}
