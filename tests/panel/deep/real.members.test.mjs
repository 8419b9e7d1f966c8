// Tests membership on real nodes: a join from the command line, a replaced token, an observer, and
// the theft of the last admin.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { go, setUpPanel, THREE_ADMINS } from "../support/harness.mjs";
import { findCard } from "../support/home.mjs";
import { review } from "../support/review.mjs";
import { findAgent, waitUntil } from "../support/seed.mjs";

const { real } = setUpPanel();

test("command line asks, both sides show one code, and a click admits the node", async () => {
  await real({ names: ["studio"] }, async ({ page, cluster }) => {
    const kitchen = await cluster.start("kitchen");
    await waitUntil("kitchen has found studio", async () => {
      const { nearby } = await kitchen.call("pairing.get");
      return nearby.some(({ name }) => name === "studio");
    });

    const output = await kitchen.covey("node", "ask", "studio");
    const { digits, words } = await waitUntil(
      "kitchen has the code",
      async () => {
        const { own_request: request } = await kitchen.call("pairing.get");
        return request?.digits && request;
      },
    );
    const card = page.getByRole("region", { name: "kitchen wants to join" });
    await expect(card).toContainText(
      `${digits.slice(0, 3)} ${digits.slice(3)}`,
    );
    await expect(card).toContainText(words.join(" · "));
    for (const word of words) assert.ok(output.includes(word), output);

    await kitchen.covey("accept", digits);
    await card.getByRole("button", { name: "Accept kitchen" }).click();
    await card.waitFor({ state: "detached" });
    await expect(findCard(page, "kitchen")).toContainText("Up");
  });
});

test("replaced token opens nothing, and its panel stays connected", async () => {
  // A request may meet the moment at which the token is replaced.
  await real(
    { names: ["attic", "kitchen"], expected: /status of 401/ },
    async ({ page, node: attic, other: kitchen }) => {
      const oldPanel = new URL(attic.panel);

      await go(page, "#/settings?tab=tokens");
      await page.getByRole("button", { name: "Replace token…" }).click();
      await page.getByRole("dialog").waitFor();
      await review(page, "replace-token");

      await confirmAction(page, "attic", "Replace the access token");

      await page.getByText("Access token replaced").first().waitFor();
      const response = await fetch(
        `${oldPanel.origin}/api/command/status.get`,
        {
          method: "POST",
          headers: {
            authorization: `Bearer ${oldPanel.hash.replace("#token=", "")}`,
            "content-type": "application/json",
          },
          body: "{}",
        },
      );
      assert.equal(response.status, 401);
      await go(page, `#/computers/${kitchen.id}`);
      await page.getByText(fingerprintOf(kitchen)).waitFor();
    },
  );
});

test("observer gets a sentence in place of commands, variables and logs", async () => {
  await real(
    { names: ["studio", "hall"], role: "observer", expected: /status of 403/ },
    async ({ node: studio, other: hall, openWindow }) => {
      const password = "hunter2-marked";
      const run = (...words) => {
        const program = ["sh", "-c", `echo ${password}; ${words.pop()}`];
        return studio.covey(
          ...words,
          "--env",
          `KEY=${password}`,
          "--",
          ...program,
        );
      };
      await run("start", "wiki", "exec sleep 900");
      await run("run", "true");
      await run("schedule", "add", "nightly", "0 2 * * *", "true");
      await waitUntil(
        "hall sees wiki run",
        async () => (await findAgent(hall, "wiki"))?.phase === "running",
      );
      const { page } = await openWindow(hall);
      const main = page.getByRole("main");
      async function expectSentence(part, place = main) {
        await expect(place).toContainText(
          `Only computers that may run it can see ${part}`,
        );
        await expect(main).not.toContainText(password);
        await expect(
          place.getByRole("button", { name: /^(Edit|Run again)/u }),
        ).toHaveCount(0);
      }

      await go(page, "#/agents/wiki?tab=settings");
      await expectSentence("its command, variables");
      await review(page, "observer-settings");
      await go(page, "#/agents/wiki?tab=logs");
      await expectSentence("its log");
      await go(page, "#/agents/wiki?tab=versions");
      await main.getByText("Version 1").waitFor();
      await expectSentence("changes of its command");

      await go(page, "#/jobs");
      const schedule = main.getByRole("listitem", { name: "nightly" });
      const job = main
        .getByRole("region", { name: "Recent jobs" })
        .getByRole("listitem");
      await expectSentence("its command", schedule);
      await expectSentence("its command", job);
      await job.getByRole("button", { expanded: false }).click();
      await expectSentence("its output", job);
      await review(page, "observer-jobs");
    },
  );
});

test("member succeeds a stolen admin, removes it, and sees its secret listed", async () => {
  await real(THREE_ADMINS, async ({ cluster, openWindow, close }) => {
    const [studio, kitchen, attic] = cluster.nodes;
    await studio.call("secret.set", { name: "API_TOKEN", value: "first" });
    const heirs = [kitchen, attic];
    for (const { id } of heirs)
      await studio.call("member.role", { node: id, role: "worker" });
    for (const node of heirs)
      await waitUntil(
        `${node.name} knows the roles and the secret`,
        async () => {
          const nodes = await node.call("node.list");
          const secrets = await node.call("secret.list");
          const isWorker = ({ role, state }) =>
            role === "worker" && state === "alive";
          return (
            nodes.filter(isWorker).length === heirs.length &&
            secrets.some(({ readers }) => readers.includes(studio.id))
          );
        },
      );
    await close();
    await studio.kill();
    const { page: heir } = await openWindow(kitchen);
    const { page: witness } = await openWindow(attic);
    for (const page of [heir, witness])
      await go(page, "#/computers?view=membership");

    await heir
      .getByRole("button", { name: "Make this computer an admin…" })
      .click();
    await confirmAction(heir, "kitchen", "Make kitchen an admin");

    const request = heir.getByRole("region", { name: "Confirm the new admin" });
    await request.getByText(fingerprintOf(kitchen)).waitFor();
    await review(heir, "succession-heir");
    const claim = witness.getByRole("region", {
      name: "No admin is reachable",
    });
    await claim.getByText(fingerprintOf(kitchen)).waitFor();
    await review(witness, "succession-witness");
    await claim
      .getByRole("button", { name: "Accept kitchen as admin…" })
      .click();
    await confirmAction(witness, "kitchen", "Accept kitchen as admin");
    await claim.waitFor({ state: "detached" });
    await request.waitFor({ state: "detached" });

    await heir
      .getByRole("table", { name: "Members" })
      .getByRole("row")
      .filter({ has: heir.getByRole("rowheader", { name: "studio" }) })
      .getByRole("button", { name: "Remove…" })
      .click();
    await heir.getByRole("button", { name: "Lost or stolen…" }).click();
    await heir.getByRole("button", { name: "Change API_TOKEN" }).waitFor();
    await review(heir, "lost-or-stolen");

    await confirmAction(heir, "studio", "Remove studio");

    await heir
      .getByText("All your computers know that it was removed.")
      .waitFor();
    await review(heir, "lost-removed");
  });
});

/** Returns the key of a computer as the panel shows it. */
const fingerprintOf = ({ id }) => id.match(/.{4}/g).join(" ");

/** Types `name` into the open dialog, and presses the button of its action. */
async function confirmAction(page, name, action) {
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
  await dialog.getByRole("button", { name: action, exact: true }).click();
}
