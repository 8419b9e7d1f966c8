// Where agents are, were and would go: timeline, reasons, drain, conflicts and differing views.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { panel, seriousFaults, settled } from "./support/harness.mjs";

const at = panel();
const DRAINED = `#/computers/${"00a5".repeat(16)}`;
const DOWN = `#/computers/${"00a3".repeat(16)}`;
const UP = `#/computers/${"00a4".repeat(16)}?view=list`;

test("timeline has a lane for each node and says why an agent came there", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await page.keyboard.press("g");
    await page.keyboard.press("t");
    const chart = page.getByRole("group", {
      name: /^Placement of the last 15/,
    });
    await chart.waitFor();
    assert.equal(await chart.locator(".lane").count(), 5);
    await chart
      .getByRole("link", { name: /^ticker-17 on amber-otter/ })
      .hover();
    await page
      .locator(".description")
      .getByText("Moved from calm-lynx: its node went offline.")
      .waitFor();
    await chart
      .getByRole("link", {
        name: /^planner-3 on dusty-wren.*restarted 2 times/,
      })
      .waitFor();
    await chart
      .getByRole("link", { name: /^counter-4 on early-finch.*handed over/ })
      .waitFor();
    assert.equal(await chart.locator(".shade").count(), 3);
    await go("#/activity?q=ticker-17");
    await page.waitForFunction(
      () => document.querySelectorAll(".chart [data-stop]").length === 2,
    );
  });
});

test("timeline is one stop of the Tab key, and arrows go from bar to bar", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await go("#/activity");
    const stops = page.locator(".chart [data-stop]");
    await stops.first().waitFor();
    assert.equal(
      await page.locator('.chart [data-stop][tabindex="0"]').count(),
      1,
    );
    await stops.first().focus();
    const lane = () =>
      page.evaluate(() => document.activeElement.dataset.lane.slice(0, 4));
    assert.equal(await lane(), "00a1");
    await page.keyboard.press("ArrowDown");
    assert.equal(await lane(), "00a2");
    await page.keyboard.press("End");
    assert.equal(await lane(), "00a5");
    await page
      .locator(".description")
      .getByText(/on early-finch/)
      .waitFor();
    await page.keyboard.press("Shift+T");
    await page.getByRole("grid", { name: "Timeline as a table" }).waitFor();
    await page.keyboard.press("Shift+T");
    await stops.first().waitFor();
  });
});

test("table twin of the timeline has as many lives as the picture", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await go("#/activity");
    const stops = page.locator(".chart [data-stop]");
    await stops.first().waitFor();
    await settled(page);
    const drawn = await stops.count();
    await go("#/activity?view=table");
    const grid = page.getByRole("grid", { name: "Timeline as a table" });
    await grid.waitFor();
    assert.equal(Number(await grid.getAttribute("aria-rowcount")), drawn + 1);
    await grid.getByText("calm-lynx: its node went offline").first().waitFor();

    // The document holds only the visible rows.
    const download = page.waitForEvent("download");
    await page.keyboard.press("Control+k");
    await page.keyboard.type("export timeline");
    await page.keyboard.press("Enter");
    const saved = await readFile(await (await download).path(), "utf8");
    assert.equal(saved.trim().split("\r\n").length, drawn + 1);
  });
});

test("timeline looks back as far as one chooses, by button and by key", async () => {
  await at("moves", {}, async ({ page, world, go }) => {
    // The timeline needs several pages.
    world.page = 10;
    await go("#/activity");
    const chart = page.getByRole("group", { name: /^Placement of / });
    const old = chart.getByRole("link", { name: /^importer on amber-otter/ });
    const lost = chart.getByRole("link", { name: /lost with its node$/ });
    await lost.first().waitFor();
    assert.equal(await old.count(), 0);

    await page.getByText("1 h", { exact: true }).click();
    await page
      .getByRole("group", { name: /^Placement of the last hour, 5 lanes/ })
      .waitFor();
    await old.waitFor();
    // The choice has the focus, and keys work from there.
    await page.keyboard.press("+");
    await page.keyboard.press("+");
    await page
      .getByRole("group", { name: /^Placement of the last 5 minutes/ })
      .waitFor();
    await page.waitForURL((url) => url.href.includes("range=5m"));
    assert.equal(await lost.count(), 0);
    await page.keyboard.press("+");
    for (const place of ["15m", "1h", "all"]) {
      await page.keyboard.press("-");
      await page.waitForURL((url) => url.href.includes(`range=${place}`));
    }
    await page
      .getByRole("group", { name: /^Placement of all events since/ })
      .waitFor();
    assert.equal(await old.count(), 2);

    await page.keyboard.press("Shift+T");
    const grid = page.getByRole("grid", { name: "Timeline as a table" });
    // The table draws the rows in sight: the oldest first.
    await grid.getByRole("button", { name: "From" }).click();
    await grid.getByText("importer").first().waitFor();
    assert.equal(await grid.getByText("importer").count(), 2);
    await page.getByText("15 min", { exact: true }).click();
    await grid.getByText("importer").first().waitFor({ state: "detached" });
    assert.deepEqual(await seriousFaults(page), []);
  });
});

for (const size of ["phone", "desk"]) {
  test(`labels of the axis stand apart and whole whatever is shown, ${size}`, async () => {
    await at("moves", { size }, async ({ page, go }) => {
      for (const range of ["5m", "15m", "1h", "all"]) {
        await go(`#/activity?range=${range}`);
        await page.locator(".chart [data-stop]").first().waitFor();
        await settled(page);
        const { labels, edge } = await page.evaluate(() => {
          const boxes = [...document.querySelectorAll(".axis span")].map(
            (label) => {
              const { left, right } = label.getBoundingClientRect();
              return { left, right, text: label.textContent };
            },
          );
          const labels = boxes.toSorted((a, b) => a.left - b.left);
          const { left, right } = document
            .querySelector(".axis")
            .getBoundingClientRect();
          return { labels, edge: { left, right } };
        });
        const words = `${range}: ${labels.map(({ text }) => text).join(" | ")}`;
        assert.ok(labels.length >= 3, words);
        assert.equal(labels.at(-1).text, "now", words);
        assert.ok(labels[0].left >= edge.left, words);
        assert.ok(labels.at(-1).right <= edge.right, words);
        for (const [i, label] of labels.slice(1).entries()) {
          assert.ok(label.left - labels[i].right >= 8, words);
          assert.notEqual(label.text, labels[i].text, words);
        }
      }
    });
  });
}

test("agent that cannot be placed says why in the list and on its page", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await go("#/agents");
    await page
      .getByRole("row", { name: /renderer.*no eligible node/ })
      .waitFor();
    await go("#/agents/renderer");
    const why = page.getByRole("region", { name: "Not running" });
    await why.getByText("no eligible node").waitFor();
    await why
      .getByText("cordoned: accepts no new agents; lacks the capability gpu")
      .waitFor();
  });
});

test("loss of a node is foretold before it happens", async () => {
  await at("moves", {}, async ({ page, world, go }) => {
    world.update("planner-3", { pin: world.nodes[3].id });
    await go(UP);
    const forecast = page.getByRole("region", {
      name: "Failover preview",
    });
    await forecast.getByText("1 of 5 agents could not move.").waitFor();
    await forecast.getByText("no eligible node").waitFor();
    await forecast.getByRole("link", { name: "amber-otter" }).waitFor();
    const connection = page.getByRole("region", {
      name: "Connection",
      exact: true,
    });
    await connection.getByText("95 % within 1.4 ms").waitFor();
    await connection.getByText("ChaCha20-Poly1305").waitFor();
  });
});

test("node is cordoned, drained after a preview, followed, and opened again", async () => {
  await at("moves", {}, async ({ page, world, go }) => {
    await go(UP);
    const node = world.nodes[3].id;
    const scheduling = () =>
      world.nodes.find(({ id }) => id === node).scheduling;
    await page.getByRole("button", { name: "Cordon", exact: true }).click();
    await page.getByRole("button", { name: "Cordon dusty-wren" }).click();
    await page.getByRole("row", { name: /dusty-wren.*Cordoned/ }).waitFor();

    await page.getByRole("button", { name: "Drain…" }).click();
    await page
      .getByRole("dialog")
      .getByText("All 5 agents would move to 1 other node.")
      .waitFor();
    await page.getByLabel("Deadline").selectOption({ label: "5 minutes" });
    await page.getByRole("button", { name: "Drain dusty-wren" }).click();
    await page.getByText("5 agents left, 0 moved.").waitFor();
    const left = scheduling().drain.deadline - Date.now();
    assert.ok(left > 0 && left <= 300_000);

    world.handOver("planner-3", world.nodes[0].id);
    await page.getByText("4 agents left, 1 moved.").waitFor();
    await page.getByText("1 of 5").waitFor();

    await page.getByRole("button", { name: "End drain" }).click();
    await page.getByRole("button", { name: "End drain of dusty-wren" }).click();
    await page
      .getByRole("region", { name: "No new agents" })
      .waitFor({ state: "detached" });
    assert.equal(scheduling(), undefined);
  });
});

test("drain that fails for an agent names it and the reason", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await go(DRAINED);
    await page.getByText("it gave no state within 10 s").waitFor();
  });
});

test("members that see a node otherwise, lag, or have another version are named", async () => {
  await at("moves", {}, async ({ page, world, go }) => {
    await go(DOWN);
    await page.getByText("early-finch reports").waitFor();
    await go("#/computers?view=membership");
    const card = page.getByRole("region", { name: "Sync" });
    await card.getByText("In sync with 2 of 4 other members.").waitFor();
    await card.getByRole("row", { name: /calm-lynx.* 7 behind/ }).waitFor();
    await card
      .getByRole("row", { name: /dusty-wren Syncing .* Complete 1 s ago/ })
      .waitFor();
    await card.getByText("Conflicting reports").waitFor();

    world.setNode(world.nodes[1].id, { version: "0.2.0" });
    await go("#/computers?view=list");
    await page
      .getByRole("row", { name: /brisk-heron.* 0\.2\.0 1 h/ })
      .waitFor();
  });
});

test("conflict names winner, loser, reason and both values", async () => {
  await at("moves", {}, async ({ page, go }) => {
    await go("#/activity?kind=claim_lost");
    await page.getByRole("row", { name: /studio\/printer/ }).click();
    const event = page.getByRole("complementary");
    await event.getByText("claimed first").waitFor();
    await event.getByRole("row", { name: "port 9100 9101" }).waitFor();

    await page.getByRole("row", { name: /duplicate of planner-3/ }).click();
    await event.getByRole("button", { name: "Move to brisk-heron…" }).click();
    await event
      .getByRole("button", { name: "Move to brisk-heron", exact: true })
      .click();
    await page.getByText("planner-3 can run on brisk-heron").waitFor();
  });
});

test("more options are checked as they are typed, and sent", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/agents");
    await page.keyboard.press("n");
    await page.getByText("Echo", { exact: true }).click();
    await page.getByLabel("Name").fill("worker");
    await page.getByText("More options").click();
    await page.getByText("Placement", { exact: true }).click();
    await page.getByLabel("Copies").fill("300");
    await page.getByText("A whole number from 1 to 256").waitFor();
    assert.deepEqual(await seriousFaults(page), []);
    await page.getByLabel("Copies").fill("3");
    await page
      .getByLabel("Placement strategy")
      .selectOption({ label: "Spread" });
    await page.getByLabel("Spread by label").fill("room");
    await page.getByLabel("Group").fill("pipeline");
    await page.getByLabel("Depends on").fill("echo-0");
    await page.getByLabel("State when moved").selectOption("yes");
    await page.getByRole("button", { name: "Start worker" }).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    // The copies have a page of their own, and one row in the list.
    await page.getByRole("row", { name: /^worker\.3/ }).waitFor();
    assert.equal(await page.getByRole("row", { name: /^worker/ }).count(), 3);
    await go("#/agents");
    await page.getByRole("row", { name: /worker · 3 copies/ }).waitFor();
    const { spec } = world.started.at(-1);
    assert.equal(spec.replicas, 3);
    assert.equal(spec.placement.spread_by, "room");
    assert.deepEqual(spec.depends_on, [{ on: "echo-0", loss: "ignore" }]);
    assert.equal(spec.handoff.state, true);
    assert.equal(spec.group.name, "pipeline");
  });
});

test("placement is said in fields with their meaning, summed up, and sent", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    await go("#/agents");
    await page.keyboard.press("n");
    const dialog = page.getByRole("dialog");
    await dialog.getByText("Echo", { exact: true }).click();
    await dialog.getByText("one copy, on any node").waitFor();
    assert.equal(await dialog.getByLabel("Same node as").isVisible(), false);
    await dialog.getByText("Placement", { exact: true }).click();
    await dialog.getByLabel("Same node as").fill("echo-0, tomorrow");
    await dialog
      .getByText("Waits for tomorrow, which does not exist yet.")
      .waitFor();
    await dialog.getByLabel("Different node from").fill("echo-0 counter-1");
    await dialog.getByLabel("Name").fill("worker");
    await dialog.getByRole("button", { name: "Start worker" }).click();
    await dialog
      .getByText("echo-0 cannot be on the same and on a different node")
      .waitFor();
    assert.equal(world.started.length, 0);
    assert.deepEqual(await seriousFaults(page), []);

    await dialog.getByLabel("Different node from").fill("counter-1");
    await dialog.getByLabel("Required labels").fill("gpu room=lab");
    await dialog
      .getByLabel("During a network split")
      .selectOption({ label: "Majority only" });
    await dialog.getByText("Waits where less than half").waitFor();
    await dialog
      .getByText(
        "one copy, same node as echo-0 and tomorrow, different node from counter-1, on matching nodes, majority only",
      )
      .waitFor();
    await dialog.getByRole("button", { name: "JSON", exact: true }).click();
    const raw = await dialog.getByLabel("Specification (JSON)").inputValue();
    assert.deepEqual(JSON.parse(raw).placement.near, ["echo-0", "tomorrow"]);
    await dialog.getByRole("button", { name: "Form", exact: true }).click();
    await dialog.getByRole("button", { name: "Start worker" }).click();
    await dialog.waitFor({ state: "detached" });
    const { spec } = world.started.at(-1);
    assert.deepEqual(spec.placement.near, ["echo-0", "tomorrow"]);
    assert.deepEqual(spec.placement.apart, ["counter-1"]);
    assert.deepEqual(spec.placement.capabilities, ["gpu"]);
    assert.deepEqual(spec.placement.labels, { room: "lab" });
    assert.equal(spec.class, "majority_only");
  });
});

test("cable that was out leaves nothing to dismiss, with 311 agents", async () => {
  await at("three", {}, async ({ page, world, go }) => {
    const pages = ["#/", "#/agents", "#/computers"];
    const buttons = async () => {
      const found = [];
      for (const hash of pages) {
        await go(hash);
        await settled(page);
        found.push(await page.getByRole("button").allInnerTexts());
      }
      return found;
    };
    const before = await buttons();

    const [first, , third] = world.nodes;
    world.fact({ kind: "member_down", node: third.id, cause: "silent" });
    const names = Array.from({ length: 311 }, (_, i) => `worker.${i}`);
    for (const name of names) {
      world.fact({ kind: "agent_placed", name, reason: "node_down" });
      world.fact({ kind: "agent_started", name });
    }
    world.fact({ kind: "member_up", node: third.id });
    for (const name of names) {
      const claim = { winner: third.id, reason: "epoch", won: {}, lost: {} };
      world.fact({ kind: "claim_lost", name, ...claim }, first.id);
    }
    world.changed();

    await go("#/");
    await page
      .getByText("311 agents ran twice during a network split.")
      .waitFor();
    assert.deepEqual(await buttons(), before);
  });
});
