// The agents of a ticket shop call each other, and one of them is slow.

import { setTimeout as pause } from "node:timers/promises";

import { waitUntil } from "../../support/seed.mjs";
import { findSection, photograph, see, show } from "../camera.mjs";
import { kitchen, laptop } from "../computers.mjs";

/** Time until the rates cover their whole period. */
const RATE_MS = 12_000;

export const pictures = {
  async calls(page) {
    await laptop.restorePower();
    await waitUntil("the laptop is back", async () =>
      (await kitchen.call("node.list")).every(({ state }) => state === "alive"),
    );

    await kitchen.run(`
      run() { name=$1 on=$2; shift 2; covey start $name --on $on --messages "$@"; }
      run prices attic -- python3 caller.py 0.4
      run seats kitchen -- python3 caller.py 0.004
      run mailer laptop -- python3 caller.py 0.03
      run shop kitchen -- python3 caller.py 0.002 prices seats
      run refunds attic -- python3 caller.py 0.002 seats mailer
      run website laptop -e RATE=12 -- python3 caller.py 0 shop
      run kiosk attic -e RATE=3 -- python3 caller.py 0 shop refunds
    `);
    await pause(RATE_MS);

    await show(page, "#/agents?view=map");
    await see(page, "Waits for prices");
    await photograph(findSection(page, "Calls"), "calls");

    await kitchen.run(
      "covey rm kiosk website refunds shop mailer seats prices",
    );
  },
};
