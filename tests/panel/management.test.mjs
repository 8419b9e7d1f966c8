// Tests that the window of a desktop sends its commands to the server that the user means.
// `tests/cluster/stacks/adopt` has the same tasks with real computers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { expect } from "./support/expect.mjs";
import { fill, press } from "./support/forms.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

const SERVER = nodeId(1);
const WIKI = {
  name: "wiki",
  node: SERVER,
  file: "/srv/wiki/compose.yaml",
  containers: 1,
  running: 1,
};
const NO_PLAN = {
  plan: null,
  comparison: null,
  error: { message: "The plan ends here.", variables: [], unreadable: null },
};
const REPLIES = {
  "import.plan": NO_PLAN,
  "stack.plan": NO_PLAN,
  "folder.list": { folder: "/mnt/usb", parent: "/mnt", entries: [] },
  "backup.restore_status": { transfer: null, pending: null },
};

test("stacks of a server can be adopted and added once it agrees", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const { name } = node.row("nodes", SERVER);
    const sent = serveServer(node);
    await page.reload();

    await page
      .getByText(`${name} hasn't agreed to be managed`)
      .first()
      .waitFor();
    await expect(
      page.getByRole("button", { name: "Adopt wiki" }),
    ).toBeDisabled();
    node.patch("nodes", SERVER, { managed: true });
    await press(page, "Adopt wiki");
    await page
      .getByRole("dialog", { name: `Plan for wiki on ${name}` })
      .getByText("The plan ends here.")
      .waitFor();
    await page.keyboard.press("Escape");

    // Only the server has Docker, so the form suggests it.
    await go("#/agents");
    await page
      .getByRole("button", { name: "Add", exact: true })
      .first()
      .click();
    await page.getByRole("dialog").getByText("Compose stack").first().click();
    await expect(
      page.getByRole("dialog").getByLabel("Computer", { exact: true }),
    ).toHaveValue(SERVER);
    await fill(page, "Name", "notes");
    await page.getByLabel("Compose text").fill("services: {}");
    await expectAccessible(page);
    await press(page, "Show plan");
    await page.getByText("The plan ends here.").waitFor();

    assert.equal(sent("import.plan")[0].stack, "wiki");
    assert.equal(sent("stack.plan")[0].name, "notes");
    assert.deepEqual(node.requestsOf("stack.plan"), []);
  });
});

test("plan of an adoption warns until Covey starts at boot on the server", async () => {
  await replay("three", {}, async ({ page, node }) => {
    const { name } = node.row("nodes", SERVER);
    const stacks = [WIKI, { ...WIKI, name: "notes" }];
    const preview = {
      stacks: [],
      notes: [],
      outlook: null,
      without_failover: {},
    };
    let state = "off";
    node.stub("stack.list", { stacks, error: null, engines: [SERVER] });
    node.stub("node.autostart", () => [{ node: SERVER, state }]);
    node.stub("node.manage", ({ command }) => {
      if (command === "node.enable_autostart") state = "boot";
      return { reply: command === "stack.preview_adoptions" ? preview : null };
    });
    node.patch("nodes", SERVER, { managed: true });
    await page.reload();

    await press(page, "Adopt all…");
    const dialog = page.getByRole("dialog");
    await expect(dialog).toContainText(`After a reboot of ${name}`);
    await press(dialog, `Start at boot on ${name}`);

    await expect(dialog).not.toContainText("After a reboot");
  });
});

test("backup folder is chosen on the server, and the server is renamed", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const { name } = node.row("nodes", SERVER);
    const sent = serveServer(node);
    node.patch("nodes", SERVER, { managed: true, role: "admin" });

    await go("#/backup?do=setup");
    await page.getByLabel("Computer", { exact: true }).selectOption(SERVER);
    await press(page, "Choose…");
    await page
      .getByRole("dialog", { name: `Choose a folder on ${name}` })
      .waitFor();
    await press(page, "Choose this folder");
    await press(page, "Start backing up");
    await page.getByText("Backup settings saved").waitFor();

    await go(`#/computers/${SERVER}`);
    await press(page, "Rename");
    await fill(page, "Name of the computer", "cellar");
    await page.keyboard.press("Enter");
    await page.getByText("Renamed to cellar").waitFor();

    assert.equal(sent("backup.setup")[0].target.repository, "/mnt/usb");
    assert.deepEqual(sent("node.rename"), [{ name: "cellar" }]);
  });
});

/** Gives the server a stack, and answers for it. Returns the arguments that it got, by command. */
function serveServer(node) {
  node.stub("stack.list", { stacks: [WIKI], error: null, engines: [SERVER] });
  node.stub("node.manage", ({ command }) => ({
    reply: REPLIES[command] ?? null,
  }));

  return (wanted) =>
    node
      .requestsOf("node.manage")
      .filter(({ node, command }) => node === SERVER && command === wanted)
      .map((request) => request.arguments);
}
