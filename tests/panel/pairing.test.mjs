// Tests join requests, discovered computers, archives and the removal of members on recorded nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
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

test("join request shows its code, and the second computer becomes an admin by default", async () => {
  await replay("request", {}, async ({ page, node }) => {
    const [request] = node.row("pairing").requests;
    node.stub("pairing.accept", () =>
      node.patch("pairing", "pairing", { requests: [] }),
    );
    await page.getByText(codeOf(request)).waitFor();
    await page.getByText(request.words.join(" · ")).waitFor();

    await page.getByRole("button", { name: "Accept calm-lynx" }).click();

    await page.getByText(codeOf(request)).waitFor({ state: "detached" });
    assert.deepEqual(node.requestsOf("pairing.accept"), [
      { node: request.node, role: "admin" },
    ]);
  });
});

test("postponed request stays on the page Computers, and many requests share one card", async () => {
  await replay("request", {}, async ({ page, node, go }) => {
    const [request] = node.row("pairing").requests;
    node.stub("pairing.refuse", () =>
      node.patch("pairing", "pairing", { requests: [] }),
    );
    await page.getByRole("button", { name: "Not now" }).click();
    await page.getByText(codeOf(request)).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Undo" }).click();
    await page.getByRole("button", { name: "Not now" }).click();
    await page.getByText(codeOf(request)).waitFor({ state: "detached" });
    await go("#/computers");
    await page.getByText(codeOf(request)).waitFor();
    await page.getByRole("button", { name: "Decline" }).click();
    await page.getByText(codeOf(request)).waitFor({ state: "detached" });

    const requests = ["a", "b", "c", "d"].map((id) => ({
      ...request,
      node: id,
    }));
    node.patch("pairing", "pairing", { requests });
    await page.getByText("4 computers want to join").waitFor();
    const acceptButtons = page.getByRole("button", { name: /^Accept/ });
    assert.equal(
      await acceptButtons.count(),
      0,
      "many requests share one card",
    );
  });
});

test("lone computer has a first step on every page, and its doctor skips untested checks", async () => {
  await replay("alone", {}, async ({ page, go }) => {
    await go("#/computers?do=check");
    const firewall = page.locator('[data-check="firewall"]');
    await firewall.waitFor();
    assert.equal(await firewall.getAttribute("data-verdict"), "unknown");
    await firewall.getByText("Skipped").waitFor({ state: "attached" });

    for (const [hash, step] of [
      ["#/", "Web service"],
      ["#/agents", "Start an agent"],
      ["#/computers", "Invite a computer"],
      ["#/sessions", "Start a session"],
      ["#/auctions", "Start an auction"],
      ["#/jobs?tab=tasks", "Submit"],
    ]) {
      await go(hash);
      await page.getByRole("button", { name: step }).first().waitFor();
    }
    // A link that the desktop opens needs a confirmation before the node joins.
    const link = "covey://join/abc?at=10.0.0.1:4700";
    await go(`#/computers?do=join&link=${encodeURIComponent(link)}`);
    const field = page.getByLabel("Invite link or address");
    assert.equal(await field.inputValue(), link);
    await page.getByRole("button", { name: "Join", exact: true }).click();
    const dialog = page.getByRole("dialog", {
      name: "Join the cluster at 10.0.0.1:4700?",
    });
    await dialog.getByRole("button", { name: "Cancel" }).click();
    // A website may ask the user to edit the link.
    await field.fill(link.replace("abc", "abcd"));
    await page.getByRole("button", { name: "Join", exact: true }).click();
    await dialog.getByRole("button", { name: "Cancel" }).click();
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
    assert.equal(await rows.count(), 2, "a row for each cluster");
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

test("member adds lone computers, and must leave before it joins another cluster", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.replyTo("cluster.plan").cluster_name = "home";
    node.patch("pairing", "pairing", { nearby: makeNearbyNodes() });
    node.stub("pairing.request");
    node.stub("cluster.leave");
    await go("#/computers");
    for (let time = 0; time < 2; time += 1) {
      await page.getByRole("button", { name: "Connect a computer" }).click();
      await page.waitForFunction(() =>
        document.activeElement.ariaLabel?.startsWith("Add "),
      );
    }
    const addButton = page.getByRole("button", { name: "Add windy-crane" });
    await addButton.click();
    await page.getByText("Press Ask to join on windy-crane").waitFor();
    assert.equal(await addButton.getAttribute("aria-disabled"), null);
    await page.getByText("To join it, leave this cluster first.").waitFor();
    assert.equal(
      await page.getByRole("button", { name: /^Ask to join/ }).count(),
      0,
    );

    await page.getByText("Roles and invites", { exact: true }).click();
    await page.getByRole("button", { name: "Leave cluster…" }).click();
    const dialog = page.getByRole("dialog", { name: "Leave home?" });
    await dialog.getByText("Other members (2)").waitFor();
    await dialog.getByRole("button", { name: "Leave" }).click();
    await page.getByText("Left the cluster").waitFor();
  });
});

test("archive is shown and replayed, and conflicts are listed", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const row = {
      id: Date.now() - 3_600_000,
      cluster_name: "attic",
      others: 1,
      path: "/attic.json",
    };
    const hits = { name: "hits", scope: "cluster", value: "7", version: 3 };
    const visits = { name: "visits", scope: "global", value: "12", version: 4 };
    const group = {
      settings: [],
      counters: [hits],
      variables: [],
      decisions: [],
    };
    const archive = {
      group,
      state: { counters: [visits], variables: [] },
    };
    node.stub("archive.list", [row]);
    node.stub("archive.get", archive);
    node.stub("archive.replay", {
      restored: [{ kind: "counter", name: "visits" }],
      existing: [],
      conflicts: [
        {
          kind: "counter",
          name: "hits",
          archived: "7",
          existing: "9",
          reason: "it counts otherwise",
        },
      ],
    });
    await go("#/computers?view=membership");
    await page.getByText("1 other member").waitFor();
    await page.getByRole("button", { name: "Show archive of attic" }).click();
    const archiveTable = page.getByRole("table", { name: "Archive of attic" });
    await archiveTable.getByRole("row", { name: /visits.*12/ }).waitFor();

    await page
      .getByRole("button", { name: "Restore archive of attic" })
      .click();

    await page.getByText("1 restored, 0 already present, 1 conflict").waitFor();
    const conflicts = page.getByRole("list", {
      name: "Conflicts",
    });
    await conflicts.getByText("was 7, 9 here: it counts otherwise").waitFor();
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

    await page.getByText(`Not heard yet: ${absent.name}.`).waitFor();
    assert.deepEqual(node.requestsOf("member.revoke"), [
      { node: id, lost: true },
    ]);
    await page.getByRole("button", { name: "Change API_TOKEN" }).click();
    await page.getByRole("dialog", { name: /API_TOKEN/ }).waitFor();
  });
});
