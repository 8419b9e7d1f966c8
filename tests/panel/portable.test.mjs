// A laptop: its switch, its home network, and changes from away.

import assert from "node:assert/strict";
import { test } from "node:test";

import { panel, seriousFaults } from "./support/harness.mjs";

const at = panel();

test("portable computer is away until its network is marked as home", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/computers?view=membership");
    await page.getByRole("switch", { name: "Portable" }).click();
    await page.getByText("This computer is portable").waitFor();
    await page.getByRole("button", { name: "Forget network" }).click();
    const mode = page.getByRole("button", { name: "Away from home" });
    await mode.waitFor();

    await page.getByRole("button", { name: "Mark as home…" }).click();
    await page
      .getByRole("button", { name: "Mark as home", exact: true })
      .click();

    await mode.waitFor({ state: "detached" });
    assert.equal(world.network.home, true);
  });
});

test("computer that is away asks before it stops an agent at home", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    world.nodes = world.nodes.map((node) =>
      node.this
        ? { ...node, portable: true, away: true }
        : { ...node, state: "down", link: null },
    );
    world.update("echo-0", { node: null, phase: null });
    world.changed();
    const stop = async (answer) => {
      await page.getByRole("button", { name: "Stop", exact: true }).click();
      await page.getByRole("button", { name: "Stop echo-0" }).click();
      await page.getByText("cannot see echo-0").waitFor();
      assert.deepEqual(await seriousFaults(page), []);
      await page.getByRole("button", { name: answer }).click();
    };
    const shouldRun = () => world.agents.get("echo-0").should_run;
    await go("#/agents/echo-0");
    await page.getByRole("button", { name: "Away from home" }).waitFor();

    await stop("Cancel");
    assert.equal(shouldRun(), true);
    await stop("Change anyway");

    await page.getByText("Stopping echo-0…").waitFor();
    assert.equal(shouldRun(), false);
  });
});
