// Tests join requests, the join plan and the removal of members on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { expect } from "./support/expect.mjs";
import { setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

/** Returns the pairing code of a request as the page shows it. */
const codeOf = ({ digits }) => `${digits.slice(0, 3)} ${digits.slice(3)}`;

/** Returns two members of the cluster `studio`, of which one admits others, and a lone computer. */
function makeNearbyNodes() {
  const [loneNode] = SCENES.nearby().row("pairing").nearby;
  const studio = {
    ...loneNode,
    cluster: "abcd".repeat(16),
    cluster_name: "studio",
    members: 3,
  };
  return [
    { ...studio, node: "beda".repeat(16), name: "studio-b", admits: false },
    { ...studio, node: "cafe".repeat(16), name: "studio-a" },
    { ...loneNode, node: "dada".repeat(16), name: "windy-crane" },
  ];
}

test("join request shows its code, and says what the default role admin may do", async () => {
  await replay("request", {}, async ({ page, node }) => {
    const [request] = node.row("pairing").requests;
    node.stub("pairing.accept", () =>
      node.patch("pairing", "pairing", { requests: [] }),
    );
    await page.getByText(codeOf(request)).waitFor();
    await page.getByText(request.words.join(" · ")).waitFor();
    await page.getByText("An admin can do everything").waitFor();
    assert.deepEqual(
      await page.getByLabel("Role").getByRole("option").allTextContents(),
      ["Admin", "Worker", "Observer"],
    );

    await page.getByRole("button", { name: "Accept calm-lynx" }).click();

    await page.getByText(codeOf(request)).waitFor({ state: "detached" });
    assert.deepEqual(node.requestsOf("pairing.accept"), [
      { node: request.node, role: "admin" },
    ]);
  });
});

test("computer with its own agents and counters sees the join plan first", async () => {
  await replay("nearby", {}, async ({ page, node, go }) => {
    Object.assign(node.replyTo("cluster.plan"), {
      agents: { count: 1, names: ["planner"] },
      counters: { count: 2, names: ["hits", "jobs"] },
    });
    const nearby = makeNearbyNodes().map((row) => ({
      ...row,
      offers: row.name === "studio-a",
    }));
    node.patch("pairing", "pairing", { nearby });
    const request = SCENES.asking().row("pairing").own_request;
    const setOwnRequest = (unconfirmed) => () =>
      node.patch("pairing", "pairing", {
        own_request: { ...request, unconfirmed },
      });
    node.stub("pairing.request", setOwnRequest(true));
    node.stub("pairing.confirm", setOwnRequest(false));
    await page.getByText("studio-a invites this computer").waitFor();
    const rows = page.getByRole("button", { name: /^Ask to join/ });
    await expect(rows, "a row for each cluster").toHaveCount(2);
    const askButton = page.getByRole("button", { name: "Ask to join studio" });
    const dialog = page.getByRole("dialog");
    await askButton.click();
    await dialog.getByText("Counters (2)").waitFor();
    await dialog.getByText("planner").waitFor();
    await dialog.getByRole("button", { name: "Cancel" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.deepEqual(node.requestsOf("pairing.request"), []);

    await askButton.click();
    await dialog.getByRole("button", { name: "Join" }).click();
    await page.getByText(codeOf(request)).waitFor();
    assert.deepEqual(
      node.requestsOf("pairing.request"),
      [{ node: nearby[1].node }],
      "studio-a admits others",
    );
    await page.getByRole("button", { name: "Codes match" }).click();
    await page.getByText("shows the same code: press Accept").waitFor();

    await go("#/computers");
    const invite = "covey://join/KEY?at=192.168.1.7:4700";
    await page.getByLabel("Open an invite file").setInputFiles({
      name: "covey-invite.txt",
      mimeType: "text/plain",
      buffer: Buffer.from(`${invite}\n`),
    });
    await page.getByRole("button", { name: "Join", exact: true }).click();
    await dialog.getByText("Counters (2)").waitFor();
  });
});

test("command that would lose data states the loss, and the user may force it", async () => {
  await replay(
    "three",
    { expected: /status of 409/ },
    async ({ page, node, go }) => {
      const { name, id } = node.row("nodes", nodeId(1));
      const risks = [`The newest data of notes is only on ${name}`];
      node.reject(
        "member.revoke",
        { code: "data_at_risk", risks },
        ({ force }) => force,
      );
      await go("#/computers?view=membership");
      const dialog = page.getByRole("dialog", { name: /data is at risk/ });
      const removeMember = async () => {
        await page
          .getByRole("row", { name })
          .getByRole("button", { name: "Remove…" })
          .click();
        await page.getByLabel(`Type ${name} to confirm`).fill(name);
        await page.getByRole("button", { name: `Remove ${name}` }).click();
        await dialog.getByText(risks[0]).waitFor();
      };

      await removeMember();
      await dialog.getByRole("button", { name: "Cancel" }).click();
      await dialog.waitFor({ state: "detached" });
      assert.deepEqual(node.requestsOf("member.revoke"), [{ node: id }]);

      await removeMember();
      await dialog.getByRole("button", { name: "Go on anyway" }).click();
      await page.getByText(`${name} was removed from the cluster`).waitFor();
    },
  );
});

test("removal of a stolen computer lists what it held, and leads to its secrets", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const { name, id } = node.row("nodes", nodeId(1));
    const absent = node.row("nodes", nodeId(2));
    let isRemoved = false;
    node.stub("member.revoke", () => {
      isRemoved = true;
      return null;
    });
    node.stub("member.exposure", () => ({
      held: {
        name,
        is_removed: isRemoved,
        secrets: ["API_TOKEN"],
        data: [{ agent: "notes", is_certain: true }],
        logs: [{ agent: "wiki", is_certain: false }],
        variables: [],
        agents: [],
        admitted: [],
      },
      schedules: [],
      uninformed: isRemoved ? [absent.id] : [],
    }));
    await go("#/computers?view=membership");
    await page
      .getByRole("row", { name })
      .getByRole("button", { name: "Remove…" })
      .click();
    await page.getByRole("button", { name: "Lost or stolen…" }).click();
    const dialog = page.getByRole("dialog", { name: /is lost or stolen/ });
    await dialog.getByText("Of notes.").waitFor();
    await dialog.getByText("Possibly of wiki.").waitFor();

    await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
    await dialog.getByRole("button", { name: `Remove ${name}` }).click();

    await page.getByText(`Not confirmed yet by ${absent.name}.`).waitFor();
    assert.deepEqual(node.requestsOf("member.revoke"), [
      { node: id, lost: true },
    ]);
    await page.getByRole("button", { name: "Change API_TOKEN" }).click();
    await page.getByRole("dialog", { name: /API_TOKEN/ }).waitFor();
  });
});
