// Walks through the demo, from the button on the empty Home of a real node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { BINARY } from "./support/cluster.mjs";
import {
  expectNothingLeft,
  exposedSocketsOf,
  processesOf,
  SLOW,
  temporaryFolder,
} from "./support/demo.mjs";
import { expect } from "./support/expect.mjs";
import { press } from "./support/forms.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const ENTRY = "<b>Zoë</b> was here";

const { real } = setUpPanel();

test("newcomer sees a failover, votes and wins an auction, and the demo leaves nothing", async (t) => {
  const folder = temporaryFolder(t);
  await real(
    { env: { TMPDIR: folder, PATH: "" } },
    async ({ page: home, node }) => {
      const page = await openTab(home, "Try the demo");
      const banner = page.getByRole("region", { name: "Demo" });
      await banner.getByRole("switch", { name: "studio" }).waitFor(SLOW);
      await expectAccessible(page);
      assert.notDeepEqual(processesOf(folder), []);
      assert.deepEqual(exposedSocketsOf(folder), []);

      // The bidding goes on during the other steps.
      await press(banner, "Bid 25 credits");
      await expect(page).toHaveURL(/auctions\/\d+/);

      await press(banner, "Open the vote");
      await press(page, "Approve");
      await expect(banner).toContainText("You approved");

      const book = await openTab(page, "Open the guest book");
      await book.getByLabel("Your entry").fill(ENTRY);
      await press(book, "Sign");
      await book.getByText("signed on attic").waitFor();
      await banner.getByRole("switch", { name: "attic" }).click();
      await expect(banner).toContainText(
        "The guest book moved from attic",
        SLOW,
      );
      await book.reload();
      await expect(book.locator("main")).toContainText(
        /comes from (desk|studio)/,
      );
      await book.getByText(ENTRY).waitFor();

      await expect(banner).toContainText("You won time on studio", SLOW);

      // The bread comes from the baker, which ran on the computer that is off.
      await expect(async () => {
        const args = ["demo", "logs", "guests", "--since", "5s"];
        const { stdout } = await promisify(execFile)(BINARY, args, {
          env: { TMPDIR: folder },
        });
        assert.match(stdout, /got bread/);
      }).toPass(SLOW);

      for (const list of [
        "agent.list",
        "job.list",
        "session.list",
        "auction.list",
      ])
        assert.deepEqual(await node.call(list), [], list);
      assert.equal((await node.call("node.list")).length, 1);
      assert.deepEqual((await node.call("pairing.get")).nearby, []);

      await press(banner, "End demo");
      await page.getByRole("heading", { name: "The demo has ended" }).waitFor();
      await expectNothingLeft(folder);
    },
  );
});

/** Presses a button, and returns the tab that it opens. */
async function openTab(page, button) {
  const [tab] = await Promise.all([
    page.context().waitForEvent("page"),
    press(page, button),
  ]);
  return tab;
}
