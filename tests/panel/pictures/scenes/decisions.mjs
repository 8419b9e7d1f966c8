// Models vote, a script asks for approval, and people compete for a computer.

import { setTimeout as pause } from "node:timers/promises";

import {
  CHART_WINDOW,
  findDialog,
  findSection,
  photograph,
  press,
  see,
  show,
  SMALL_WINDOW,
} from "../camera.mjs";
import { attic, kitchen, laptop } from "../computers.mjs";

/** Time between two bids, which draws a step in the chart. */
const BID_PAUSE_MS = 1_500;

export const pictures = {
  async session(page) {
    await kitchen.run("covey ask --answers 2 'Is RAID 1 a backup?'");
    const [{ id }] = await kitchen.call("session.list");

    await show(page, `#/sessions/${id}`, SMALL_WINDOW);
    await see(page, "every deletion");
    return page;
  },

  async question(page) {
    const text = "Delete the backups from last year?";
    const answer = Promise.allSettled([
      attic.run('covey question ask "$1"', text),
    ]);
    const card = findSection(page, text);
    await show(page, "#/");
    await card.waitFor();

    await photograph(card, "question");
    await press(card, /Approve|Yes/u);
    await answer;
  },

  async reserve(page) {
    await show(page, "#/auctions");
    await press(page, "Reserve a computer");
    await findDialog(page).getByRole("combobox").selectOption(attic.id);
    return findDialog(page);
  },

  async auction(page) {
    await kitchen.run("covey node person Ben");
    await laptop.run("covey node person Ann");
    await kitchen.run("covey reserve attic --for 2h");
    await laptop.run("covey reserve attic --for 2h --bid 5");
    const [{ auction }] = await laptop.call("auction.list");

    // The last bid is that of kitchen, because a lost lead would be a problem on Home.
    for (const [bidder, credits] of [
      [kitchen, 10],
      [laptop, 14],
      [kitchen, 20],
      [laptop, 22],
      [kitchen, 25],
    ]) {
      await pause(BID_PAUSE_MS);
      await bidder.run(`covey auction bid ${auction} ${credits}`);
    }

    await show(page, `#/auctions/${auction}`, CHART_WINDOW);
    await see(page, "25 credits");
    await pause(BID_PAUSE_MS);
    return page;
  },
};
