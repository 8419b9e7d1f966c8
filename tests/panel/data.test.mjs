// Tests the data of agents on a recorded node: conflicts, a waiting agent, and removed agents.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { expect } from "./support/expect.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();
const MINUTE_MS = 60_000;

const historyOf = (node) => node.replyTo("data.history", { name: "notes" });

test("conflict shows what differs, and a restore of its side decides it", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const history = historyOf(node);
    const { snapshots } = history;
    const conflict = {
      ...snapshots[0],
      id: "c0".repeat(32),
      standing: "conflict",
      node: nodeId(2),
      since: Date.now() - 95 * MINUTE_MS,
      taken: Date.now() - 41 * MINUTE_MS,
    };
    history.snapshots = [...snapshots, conflict];
    const changes = [{ path: "calendars/ann/dentist.ics", kind: "removed" }];
    node.stub("data.diff", { changes, total: 1 });
    node.stub("data.restore", () => {
      history.snapshots = snapshots;
      return conflict;
    });
    await go("#/agents/notes?tab=data");
    const card = page.getByRole("region", { name: /^Conflict: / });
    await card.getByText(/between .* and /).waitFor();
    await card.getByText("calendars/ann/dentist.ics").waitFor();
    await expectAccessible(page);

    await card.getByRole("button", { name: "Use this one…" }).click();
    await page.getByRole("button", { name: "Use these files" }).click();

    await card.waitFor({ state: "detached" });
    assert.equal(node.requestsOf("data.restore")[0].snapshot, conflict.id);
  });
});

test("state is shown, and a conflict of it is exported and decided as a whole", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const name = "counter-1";
    const [newest] = historyOf(node).snapshots;
    const conflict = { ...newest, id: "c0".repeat(32), standing: "conflict" };
    const snapshots = [newest, conflict];
    node.stub("data.history", {
      ...historyOf(node),
      name,
      holds_state: true,
      snapshots,
    });
    node.stub("agent.state", ({ snapshot }) => ({
      snapshot: snapshot ? conflict : newest,
      size: 30,
      text: `{\n  "orders": ${snapshot ? "7" : "12345678901234567891"}\n}`,
      is_cut: false,
      warning: null,
    }));
    node.stub("data.get", ({ folder }) => ({
      snapshot: conflict,
      folder,
      left_out: { paths: [], total: 0 },
      unprotected: [],
    }));
    node.stub("data.restore", conflict);
    const button = (label) => page.getByRole("button", { name: label });

    await go(`#/agents/${name}?tab=data`);
    await page.getByText('"orders": 12345678901234567891').waitFor();
    await page.getByText("Covey can't merge two states.").waitFor();
    assert.equal(await button(/^Turn o|deleted file/).count(), 0);
    await expectAccessible(page);

    for (const label of ["Export this state…", "Export the current state…"]) {
      await button(label).click();
      await page
        .getByRole("dialog")
        .getByText("Export", { exact: true })
        .click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    }
    const exported = node.requestsOf("data.get").map((it) => it.snapshot);
    assert.deepEqual(exported, [conflict.id, "newest"]);

    await page.getByLabel("Open the snapshot").last().click();
    await page.getByRole("dialog").getByText('"orders": 7').waitFor();
    await button("Restore…").click();
    await button("Restore this state").click();
    await expect
      .poll(() => node.requestsOf("data.restore"))
      .toEqual([{ name, snapshot: conflict.id }]);
  });
});

test("undo of a removal asks for the same agent, not for a new one", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.stub("agent.remove");
    node.stub("agent.undo_remove");
    await go("#/agents/notes");
    await page.getByRole("button", { name: "More actions" }).click();
    await page.getByRole("button", { name: "Remove…" }).click();
    await page.getByRole("dialog").getByRole("textbox").fill("notes");
    await page.getByRole("button", { name: "Remove notes" }).click();

    await page.getByRole("button", { name: "Undo" }).click();

    await expect
      .poll(() => node.requestsOf("agent.undo_remove"))
      .toEqual([{ name: "notes" }]);
  });
});

test("page of a stack offers to send the files edited at home", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const name = "notes";
    const remedy = {
      label: "Send edited files",
      line: `covey data send ${name}`,
      action: { command: "data.send", arguments: { name } },
      warning: `${name} restarts with the edited files.`,
      snapshot_taken: null,
    };
    const problem = {
      kind: "originals_differ",
      subject: { agent: name },
      severity: "warning",
      text: `The original folders of ${name} on desk have changes that the stack doesn't have`,
      detail: "Covey has saved them as a conflict.",
      since: null,
      remedies: [remedy],
      rule: null,
      alerted: null,
    };
    node.patch("status", "status", { problems: [problem] });
    node.stub("data.send");
    await go(`#/agents/${name}`);

    const card = page.getByRole("region", { name: "Problems" });
    await card.getByRole("button", { name: remedy.label }).click();
    await page.getByText(remedy.warning).waitFor();
    await page.getByRole("button", { name: remedy.label }).last().click();

    await expect.poll(() => node.requestsOf("data.send")).toEqual([{ name }]);
  });
});

test("waiting agent names its computer, and starts after a confirmation", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const [, secondName, thirdName] = node
      .rows("nodes")
      .map(({ name }) => name);
    const offer = {
      node: nodeId(1),
      taken: Date.now() - 22 * MINUTE_MS,
      forecast: "loses at most the last 4 s of changes",
    };
    historyOf(node).wait = { primary: nodeId(2), offer };
    node.patch("agents", "notes", {
      phase: null,
      node: null,
      waiting: [`waits for ${thirdName}, which has its newest data`],
    });
    node.stub("data.accept_loss");
    await go("#/agents/notes");
    const card = page.getByRole("region", { name: `Waiting for ${thirdName}` });

    const label = new RegExp(
      `^Start on ${secondName} from the snapshot of .*\\d:\\d`,
    );
    await card.getByRole("button", { name: label }).click();
    await page.getByText(`notes ${offer.forecast}.`).waitFor();
    await page
      .getByRole("button", { name: `Start without ${thirdName}` })
      .click();

    await expect
      .poll(() => node.requestsOf("data.accept_loss"))
      .toEqual([{ name: "notes" }]);
  });
});

test("synchronous replication shows its refusal, its limits and its state", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const preview = node.replyTo("agent.preview");
    const uncovered = ["TCP port 5432"];
    const turnOn = page.getByRole("button", { name: "Turn on…" });
    node.stub("agent.update", []);
    node.stub("agent.history", []);

    preview.sync_coverage = { refusal: "it needs an HTTP port", uncovered };
    await go("#/agents/notes?tab=data");
    await page.getByText("Not available: it needs an HTTP port.").waitFor();
    assert.ok(await turnOn.isDisabled());

    preview.sync_coverage = { refusal: null, uncovered };
    node.patch("agents", "notes", { updated: Date.now() });
    await page.getByText("Not covered: TCP port 5432.").waitFor();
    await turnOn.click();
    await page.getByText("Restarts notes.").waitFor();
    await page.getByRole("button", { name: "Turn on", exact: true }).click();
    await expect
      .poll(() => node.requestsOf("agent.update")[0]?.spec.data.synchronous)
      .toBe(true);

    const text = "In sync with attic.";
    node.patch("agents", "notes", {
      replication: { state: "in_sync", text, uncovered },
    });
    await page.getByText(text).waitFor();
    await page.getByRole("button", { name: "Turn off…" }).waitFor();
  });
});

test("data of a removed agent is found from the list of agents", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const history = historyOf(node);
    const snapshots = [{ ...history.snapshots[0], standing: "removed" }];
    const removedHistory = {
      ...history,
      name: "album",
      has_agent: false,
      snapshots,
    };
    node.stub("data.list", [removedHistory]);
    node.stub("data.history", removedHistory);
    await go("#/agents");

    await page.getByRole("link", { name: "album" }).click();
    await page.getByLabel("Open the snapshot").click();

    await page.getByRole("dialog").getByText("index.db").waitFor();
    await expectAccessible(page);
  });
});
