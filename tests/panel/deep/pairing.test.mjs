// Tests postponed requests, discovered computers and archives on recorded nodes.

import { test } from "node:test";

import { SCENES } from "../replay/scenes.mjs";
import { expect } from "../support/expect.mjs";
import { setUpPanel } from "../support/harness.mjs";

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
    await expect(acceptButtons, "many requests share one card").toHaveCount(0);
  });
});

test("lone computer has a first step on every page, and its doctor skips untested checks", async () => {
  await replay("alone", {}, async ({ page, go }) => {
    await go("#/computers?do=check");
    const firewall = page.locator('[data-check="firewall"]');
    await firewall.waitFor();
    await expect(firewall).toHaveAttribute("data-verdict", "unknown");
    await firewall.getByText("Skipped").waitFor({ state: "attached" });

    for (const [hash, step] of [
      ["#/", "Web service"],
      ["#/agents", "Start an agent"],
      ["#/computers", "Invite a computer"],
      ["#/sessions", "Ask people…"],
      ["#/auctions?view=ledger", "Start an auction"],
      ["#/jobs?tab=tasks", "Submit"],
    ]) {
      await go(hash);
      await page.getByRole("button", { name: step }).first().waitFor();
    }
    // A link that the desktop opens needs a confirmation before the node joins.
    const link = "covey://join/abc?at=10.0.0.1:4700";
    await go(`#/computers?do=join&link=${encodeURIComponent(link)}`);
    const field = page.getByLabel("Invite link or address");
    await expect(field).toHaveValue(link);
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
    await expect(addButton).not.toHaveAttribute("aria-disabled");
    await page.getByText("To join it, leave this cluster first.").waitFor();
    await expect(
      page.getByRole("button", { name: /^Ask to join/ }),
    ).toHaveCount(0);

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
