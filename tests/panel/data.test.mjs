// Data of agents in a made-up cluster: conflicts, the agent that waits, and removed agents.

import assert from "node:assert/strict";
import { test } from "node:test";

import { panel, seriousFaults } from "./support/harness.mjs";
import { until } from "./support/webdriver.mjs";

const at = panel();
const commands = (world) => world.data.done.map(({ command }) => command);

test("conflict shows what differs, and its side is restored before it is discarded", async () => {
  await at("data", {}, async ({ page, world, go }) => {
    await go("#/agents/planner-3?tab=data");
    const card = page.getByRole("region", { name: /^Conflict with/ });
    await card.getByText(/between .* and /).waitFor();
    await card.getByText("calendars/ann/dentist.ics").waitFor();
    assert.deepEqual(await seriousFaults(page), []);

    await card.getByRole("button", { name: "Use this one…" }).click();
    await page.getByRole("button", { name: /^Use the files of/ }).click();

    await card.waitFor({ state: "detached" });
    assert.deepEqual(commands(world), ["data.restore", "data.discard"]);
    assert.equal(world.data.done[0].snapshot, world.data.done[1].id);
  });
});

test("waiting agent names its computer, and starts after a confirmation", async () => {
  await at("data", {}, async ({ page, world, go }) => {
    const [, second, third] = world.nodes.map(({ name }) => name);
    await go("#/agents/planner-7");
    const card = page.getByRole("region", { name: `Waiting for ${third}` });

    const label = new RegExp(
      `^Start on ${second} from the snapshot of .*\\d:\\d`,
    );
    await card.getByRole("button", { name: label }).click();
    await page.getByRole("button", { name: `Start without ${third}` }).click();

    await until("the loss is accepted", () => world.data.done.length > 0);
    assert.deepEqual(commands(world), ["data.accept_loss"]);
  });
});

test("data of a removed agent is found from the list of agents", async () => {
  await at("data", {}, async ({ page, go }) => {
    await go("#/agents");

    await page.getByRole("link", { name: "album" }).click();
    await page.getByLabel("Open the snapshot").click();

    await page.getByRole("dialog").getByText("index.db").waitFor();
    assert.deepEqual(await seriousFaults(page), []);
  });
});
