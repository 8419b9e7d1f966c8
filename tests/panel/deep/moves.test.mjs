// Tests the controls of the timeline, conflicts, and the options of placement on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { emit, nodeId, setAgents } from "../replay/generate.mjs";
import { queryEvents } from "../replay/node.mjs";
import { expect } from "../support/expect.mjs";
import { chooseProgram } from "../support/forms.mjs";
import {
  expectAccessible,
  setUpPanel,
  waitUntilSettled,
} from "../support/harness.mjs";

const { replay } = setUpPanel();
const DRAINED_NODE = `#/computers/${"00a5".repeat(16)}`;
const DOWN_NODE = `#/computers/${"00a3".repeat(16)}`;

test("timeline is one stop of the Tab key, and arrows go from bar to bar", async () => {
  await replay("moves", {}, async ({ page, go }) => {
    await go("#/activity");
    const stops = page.locator(".chart [data-stop]");
    await stops.first().waitFor();
    await expect(page.locator('.chart [data-stop][tabindex="0"]')).toHaveCount(
      1,
    );
    await stops.first().focus();
    const readLane = () =>
      page.evaluate(() => document.activeElement.dataset.lane.slice(0, 4));
    await expect.poll(readLane).toEqual("00a1");
    await page.keyboard.press("ArrowDown");
    await expect.poll(readLane).toEqual("00a2");
    await page.keyboard.press("End");
    await expect.poll(readLane).toEqual("00a5");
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

test("table of the timeline has as many instances as the chart", async () => {
  await replay("moves", {}, async ({ page, go }) => {
    await go("#/activity");
    const stops = page.locator(".chart [data-stop]");
    await stops.first().waitFor();
    await waitUntilSettled(page);
    const barCount = await stops.count();
    await go("#/activity?view=table");
    const grid = page.getByRole("grid", { name: "Timeline as a table" });
    await grid.waitFor();
    await expect(grid).toHaveAttribute("aria-rowcount", String(barCount + 1));
    await grid
      .getByText("calm-lynx: its computer went offline")
      .first()
      .waitFor();
  });
});

test("range of the timeline is chosen by button and by key", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    // The timeline needs several pages.
    node.stub("event.query", (query) =>
      queryEvents(node.rows("events"), { ...query, limit: 10 }),
    );
    await go("#/activity");
    const chart = page.getByRole("group", { name: /^Placement of / });
    const oldBars = chart.getByRole("link", {
      name: /^importer on amber-otter/,
    });
    const lostBars = chart.getByRole("link", {
      name: /lost with its computer$/,
    });
    await lostBars.first().waitFor();
    await expect(oldBars).toHaveCount(0);

    await page.getByText("1 h", { exact: true }).click();
    await page
      .getByRole("group", { name: /^Placement of the last hour, 5 lanes/ })
      .waitFor();
    await oldBars.waitFor();
    // The selected range has the focus, and the shortcuts still work.
    await page.keyboard.press("+");
    await page.keyboard.press("+");
    await page
      .getByRole("group", { name: /^Placement of the last 5 minutes/ })
      .waitFor();
    await page.waitForURL((url) => url.href.includes("range=5m"));
    await expect(lostBars).toHaveCount(0);
    await page.keyboard.press("+");
    for (const range of ["15m", "1h", "all"]) {
      await page.keyboard.press("-");
      await page.waitForURL((url) => url.href.includes(`range=${range}`));
    }
    await page
      .getByRole("group", { name: /^Placement of all events since/ })
      .waitFor();
    await expect(oldBars).toHaveCount(2);

    await page.keyboard.press("Shift+T");
    const grid = page.getByRole("grid", { name: "Timeline as a table" });
    // The table draws only visible rows, so the oldest must come first.
    await grid.getByRole("button", { name: "From" }).click();
    await grid.getByText("importer").first().waitFor();
    await expect(grid.getByText("importer")).toHaveCount(2);
    await page.getByText("15 min", { exact: true }).click();
    await grid.getByText("importer").first().waitFor({ state: "detached" });
    await expectAccessible(page);
  });
});

test("failed hand-off of a drain shows its reason", async () => {
  await replay("moves", {}, async ({ page, go }) => {
    await go(DRAINED_NODE);
    await page.getByText("it gave no state within 10 s").waitFor();
  });
});

test("members that disagree or have another version are named", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    await go(DOWN_NODE);
    await page.getByText("early-finch reports").waitFor();

    node.patch("nodes", nodeId(1), { version: "0.2.0" });
    await go("#/computers?view=list");
    await page.getByRole("row", { name: /brisk-heron.* 0\.2\.0/ }).waitFor();
    await page.getByText(/^Behind version 0\.2\.0: .*calm-lynx/).waitFor();
  });
});

test("conflict names winner, loser, reason and both values", async () => {
  await replay("moves", {}, async ({ page, node, go }) => {
    node.stub("agent.move");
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
    await page.getByText("Moving planner-3 to brisk-heron").waitFor();
  });
});

test("more options are validated as they are typed, and sent", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.stub("agent.start", () => {
      const echo = node.row("agents", "echo-0");
      const replicas = [1, 2, 3].map((number) => ({
        ...echo,
        id: `worker.${number}`,
        replica_of: "worker",
      }));
      setAgents(node, [...node.rows("agents"), ...replicas]);
    });
    await go("#/agents");
    await page.keyboard.press("n");
    await chooseProgram(page);
    await page.getByLabel("Name").fill("worker");
    await page.getByText("More options").click();
    await page.getByText("Placement", { exact: true }).click();
    await page.getByLabel("Copies").fill("300");
    await page.getByText("A whole number from 1 to 256").waitFor();
    await expectAccessible(page);
    await page.getByLabel("Copies").fill("3");
    await page
      .getByLabel("Placement strategy")
      .selectOption({ label: "Spread" });
    await page.getByLabel("Spread by label").fill("room");
    await page.getByLabel("Group").fill("pipeline");
    await page.getByLabel("Depends on").fill("echo-0");
    await page.getByLabel("Keep state").selectOption("yes");
    await page.getByRole("button", { name: "Start worker" }).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    // The replicas have a page of their own, and one row in the list.
    await page.getByRole("row", { name: /^worker\.3/ }).waitFor();
    await expect(page.getByRole("row", { name: /^worker/ })).toHaveCount(3);
    await go("#/agents");
    await page.getByRole("row", { name: /worker · 3 copies/ }).waitFor();
    const { spec } = node.requestsOf("agent.start").at(-1);
    assert.equal(spec.replicas, 3);
    assert.equal(spec.placement.spread_by, "room");
    assert.deepEqual(spec.depends_on, [{ on: "echo-0", loss: "ignore" }]);
    assert.equal(spec.handoff.state, true);
    assert.equal(spec.group.name, "pipeline");
  });
});

test("placement fields are validated, summarized, and sent", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.stub("agent.start");
    await go("#/agents");
    await page.keyboard.press("n");
    const dialog = page.getByRole("dialog");
    await chooseProgram(page);
    await dialog.getByText("one copy, on any computer").waitFor();
    await expect(dialog.getByLabel("Same computer as")).toBeHidden();
    await dialog.getByText("Placement", { exact: true }).click();
    await dialog.getByLabel("Same computer as").fill("echo-0, tomorrow");
    await dialog
      .getByText("Waits for tomorrow, which does not exist yet.")
      .waitFor();
    await dialog.getByLabel("Different computer from").fill("echo-0 counter-1");
    await dialog.getByLabel("Name").fill("worker");
    await dialog.getByRole("button", { name: "Start worker" }).click();
    await dialog
      .getByText("echo-0 cannot be on the same and on a different computer")
      .waitFor();
    assert.equal(node.requestsOf("agent.start").length, 0);
    await expectAccessible(page);

    await dialog.getByLabel("Different computer from").fill("counter-1");
    await dialog.getByLabel("Required labels").fill("gpu room=lab");
    await dialog
      .getByLabel("During a network split")
      .selectOption({ label: "Larger side only" });
    await dialog
      .getByText("Waits unless its computer can reach a majority")
      .waitFor();
    await dialog
      .getByText(
        "one copy, same computer as echo-0 and tomorrow, different computer from counter-1, on matching computers, larger side only",
      )
      .waitFor();
    await dialog.getByRole("button", { name: "JSON", exact: true }).click();
    const specField = dialog.getByLabel("Specification (JSON)");
    await expect
      .poll(async () => JSON.parse(await specField.inputValue()).placement.near)
      .toEqual(["echo-0", "tomorrow"]);
    await dialog.getByRole("button", { name: "Form", exact: true }).click();
    await dialog.getByRole("button", { name: "Start worker" }).click();
    await dialog.waitFor({ state: "detached" });
    const { spec } = node.requestsOf("agent.start").at(-1);
    assert.deepEqual(spec.placement.near, ["echo-0", "tomorrow"]);
    assert.deepEqual(spec.placement.apart, ["counter-1"]);
    assert.deepEqual(spec.placement.capabilities, ["gpu"]);
    assert.deepEqual(spec.placement.labels, { room: "lab" });
    assert.equal(spec.class, "majority_only");
  });
});

test("partition of 311 agents leaves nothing to dismiss", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const pages = ["#/", "#/agents", "#/computers"];
    const readButtons = async () => {
      const labels = [];
      for (const hash of pages) {
        await go(hash);
        await waitUntilSettled(page);
        labels.push(await page.getByRole("button").allInnerTexts());
      }
      return labels;
    };
    const initialButtons = await readButtons();

    const thirdId = nodeId(2);
    emit(node, { kind: "member_down", node: thirdId, cause: "silent" });
    const names = Array.from({ length: 311 }, (_, i) => `worker.${i}`);
    for (const name of names) {
      emit(node, { kind: "agent_placed", name, reason: "node_down" });
      emit(node, { kind: "agent_started", name });
    }
    emit(node, { kind: "member_up", node: thirdId });
    for (const name of names) {
      const claim = { winner: thirdId, reason: "epoch", won: {}, lost: {} };
      emit(node, { kind: "claim_lost", name, ...claim });
    }

    await go("#/");
    await page
      .getByText("311 agents ran twice during a network split.")
      .waitFor();
    await expect.poll(readButtons).toEqual(initialButtons);
  });
});

test("container with an external volume is promised no failover", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const agent = node.row("agents", "counter-1");
    const other = node.rows("nodes").find(({ id }) => id !== agent.node);
    node.stub("node.what_if", [{ agent: agent.id, to: other.id, waiting: [] }]);
    node.stub("data.mounts", []);
    node.stub("agent.images", {
      services: [],
      mode: "off",
      checked: null,
      error: null,
      updater: null,
    });
    await go("#/agents/counter-1");
    await page.getByText(`is lost: continues on ${other.name}`).waitFor();

    const main = { image: "notes:1", command: [], volumes: ["old:/data"] };
    node.patch("agents", agent.id, {
      runtime: {
        kind: "project",
        standalone: true,
        services: { main },
        external_volumes: ["old"],
      },
    });

    await page
      .getByText("only on a computer that also has the volume old")
      .waitFor();
  });
});
