// Tests locks, barriers, counters, variables and a forced recovery on real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { go, setUpPanel } from "../support/harness.mjs";
import {
  seedCoordination,
  waitForLeader,
  waitUntil,
} from "../support/seed.mjs";

const { real, withCluster } = setUpPanel();

const rowOf = (page, text) => page.getByRole("row").filter({ hasText: text });

test("lock is revoked after a confirmation, and passes to the next waiter", async () => {
  await real({ seed: seedCoordination }, async ({ page, go }) => {
    await go("#/settings?tab=developer");
    const lock = rowOf(page, "nightly-backup");
    await lock.getByText("operator on amber-otter").waitFor();
    await lock.getByRole("button", { name: "Revoke…" }).click();
    await page
      .getByText(
        /token [\d,]+ is rejected\. It learns this with its next request; unfenced work continues\. Next: waiter on amber-otter\./,
      )
      .waitFor();
    await page.getByRole("button", { name: "Revoke", exact: true }).click();

    await page
      .getByText("nightly-backup revoked from operator on amber-otter")
      .waitFor();
    await lock.getByText("waiter on amber-otter").waitFor();
  });
});

test("leader is deposed, and a barrier is broken for its waiters", async () => {
  await real({ seed: seedCoordination }, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await rowOf(page, "scheduler")
      .getByRole("button", { name: "Depose…" })
      .click();
    await page.getByText(/term [\d,]+ is rejected/).waitFor();
    await page.getByRole("button", { name: "Depose", exact: true }).click();
    await page.getByText("No elected leaders.").waitFor();

    await page.getByRole("button", { name: "Break…" }).click();
    await page.getByText("1 party waits for 2 more").waitFor();
    await page.getByRole("button", { name: "Break phase-two" }).click();
    await rowOf(page, "phase-two")
      .getByText("Broken by operator on amber-otter")
      .waitFor();
    const { barriers } = await node.call("coordination.get");
    assert.deepEqual(barriers[0].arrived, []);
  });
});

test("counter is added to, and only a counter of the Raft group can be removed", async () => {
  await real({ seed: seedCoordination }, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Add to visits" }).click();
    const dialog = page.getByRole("dialog", { name: "Add to visits" });
    await dialog.getByLabel("Add").fill("half");
    await dialog.getByText("Enter a whole number").waitFor();
    await dialog.getByLabel("Add").fill("-4");
    await dialog.getByRole("button", { name: "Add to visits" }).click();
    await page.getByText("visits is now -7").waitFor();

    const removeButton = rowOf(page, "visits").getByRole("button", {
      name: "Remove…",
    });
    await expect(removeButton).toHaveAttribute("aria-disabled", "true");
    await rowOf(page, "builds")
      .getByRole("button", { name: "Remove…" })
      .click();
    await page.getByText("Its value, 9223372036854775807").waitFor();
    await page.getByRole("button", { name: "Remove builds" }).click();
    await rowOf(page, "builds").waitFor({ state: "detached" });
    const { counters } = await node.call("coordination.get");
    assert.deepEqual(
      counters.map(({ name }) => name),
      ["visits"],
    );
  });
});

test("variable is created with a rule, written, and removed", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/settings?tab=developer");
    await page.getByRole("button", { name: "Create variable…" }).click();
    await page.getByLabel("Name", { exact: true }).fill("level");
    await page.getByLabel("Value").fill("3");
    await page.getByLabel("Type").selectOption("integer");
    await page.getByLabel("Range").fill("9");
    const createButton = page.getByRole("button", {
      name: "Create variable",
      exact: true,
    });
    await expect(createButton).toHaveAttribute(
      "title",
      "Enter the allowed values.",
    );
    await page.getByLabel("Range").fill("1..9");
    await createButton.click();
    await page.getByText("level created").waitFor();
    const { found: variable } = await node.call("variable.get", {
      variable: "level",
    });
    assert.deepEqual(variable.terms.rule, { integer: { min: 1, max: 9 } });

    await page.getByRole("button", { name: "Open level" }).click();
    await page.getByText("Whole number from 1 to 9.").waitFor();
    await page.getByLabel("Value").fill("4");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("level saved").waitFor();
    await page.getByText("History", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Remove…" }).last().click();
    await page.getByRole("button", { name: "Remove level" }).click();
    await page.getByRole("button", { name: "Open level" }).waitFor({
      state: "detached",
    });
  });
});

test("token of a lock that the panel revoked is rejected", async () => {
  await real({ names: ["studio"] }, async ({ page, node: studio }) => {
    const lock = { kind: "lock", name: "backup" };
    const firstLease = await studio.call("lease.acquire", {
      lock,
      session: "job",
      lease_ms: 600_000,
    });

    await go(page, "#/settings?tab=developer");
    await page.getByRole("button", { name: "Revoke…" }).click();
    await page.getByRole("button", { name: "Revoke", exact: true }).click();
    await page.getByText("backup revoked from job on studio").waitFor();

    const fence = { lock, token: firstLease.token };
    for (const sendRequest of [
      () => studio.call("lease.renew", { lock, token: firstLease.token }),
      () =>
        studio.call("variable.set", { variable: "done", value: "yes", fence }),
    ])
      await assert.rejects(
        sendRequest,
        /fencing token \d+ of the lock backup is no longer valid/,
      );
    const nextLease = await studio.call("lease.acquire", {
      lock,
      session: "other",
    });
    assert.ok(nextLease.token > firstLease.token);
    const readTrace = () =>
      studio.call("event.trace", { correlation: "backup" });
    await waitUntil(
      "all events are stored",
      async () => (await readTrace()).events.length === 3,
    );
    const { events } = await readTrace();
    assert.deepEqual(
      events.map(({ payload }) => [
        payload.kind,
        payload.token,
        payload.reason,
      ]),
      [
        ["lease_granted", firstLease.token, undefined],
        ["lease_ended", firstLease.token, "revoked"],
        ["lease_granted", nextLease.token, undefined],
      ],
    );
    assert.ok(events.every(({ actor }) => actor === studio.id));
  });
});

test("conflicting write shows both values, and can overwrite", async () => {
  await real(
    { names: ["studio"], expected: /status of 409/ },
    async ({ page, node: studio }) => {
      await studio.call("variable.set", { variable: "mode", value: "slow" });

      await go(page, "#/settings?tab=developer");
      await page.getByRole("button", { name: "Open mode" }).click();
      await page.getByLabel("Value").fill("mine");
      const { version } = await studio.call("variable.set", {
        variable: "mode",
        value: "theirs",
      });
      await page.getByRole("button", { name: "Save" }).click();
      const conflict = page.getByRole("alert");
      await conflict.getByText("theirs", { exact: true }).waitFor();
      await conflict
        .getByText(/studio wrote version [\d,]+ meanwhile/)
        .waitFor();
      await expect(page.getByLabel("Your value")).toHaveValue("mine");
      const conflictRead = await studio.call("variable.get", {
        variable: "mode",
      });
      assert.equal(conflictRead.found.value, "theirs");
      await conflict.getByRole("button", { name: "Overwrite" }).click();
      await page.getByText("mode saved").waitFor();

      const { found: variable } = await studio.call("variable.get", {
        variable: "mode",
      });
      assert.equal(variable.value, "mine");
      assert.ok(variable.version > version);
      assert.deepEqual(
        variable.history.map(({ value }) => value),
        ["slow", "theirs"],
      );
    },
  );
});

test("without a quorum, settings are queued, and the panel forces a recovery", async () => {
  await withCluster(
    { expected: /status of (409|50[34])/ },
    async ({ cluster, openWindow }) => {
      const studio = await cluster.start("studio");
      await waitForLeader(studio);
      const kitchen = await cluster.start("kitchen");
      const { link } = await studio.call("invite.create", { role: "admin" });
      await kitchen.call("cluster.join", { link });
      await studio.call("variable.set", { variable: "mode", value: "kept" });
      await waitUntil("kitchen has the variable", async () => {
        const args = { variable: "mode", stale: true };
        const reply = await kitchen.call("variable.get", args);
        return reply?.found?.value === "kept";
      });
      await studio.kill();

      const { page } = await openWindow(kitchen);
      await go(page, "#/settings?tab=developer");
      const recoveryCard = page.getByRole("region", {
        name: "Forced recovery",
      });
      await recoveryCard
        .getByText(
          "Lost: changes that studio acknowledged while this computer was offline.",
        )
        .waitFor();
      await queueAndWithdraw(page);
      await go(page, "#/settings?tab=developer");
      const status = await kitchen.call("status.get");
      await recoveryCard
        .getByRole("button", { name: "Force recovery…" })
        .click();
      await page
        .getByLabel(`Type ${status.cluster_name} to confirm`)
        .fill(status.cluster_name);
      await page
        .getByRole("button", { name: "Force recovery", exact: true })
        .click();
      await page.getByText("Cluster recovered from this computer").waitFor();
      await page
        .getByRole("status")
        .first()
        .getByText("Consensus: healthy")
        .waitFor();

      const { found: variable } = await kitchen.call("variable.get", {
        variable: "mode",
      });
      assert.equal(variable.value, "kept");
    },
  );
});

/** Changes a setting without a quorum, which queues the change, and withdraws it. */
async function queueAndWithdraw(page) {
  await go(page, "#/settings?q=locks.lease");
  const row = page.locator('[data-key="locks.lease"]');
  const title = await row.locator("label").first().textContent();
  await row.getByRole("spinbutton").fill("2");
  await row.getByLabel("Unit of").selectOption("minutes");
  await row.getByRole("button", { name: "Save", exact: true }).click();
  await row.getByRole("button", { name: "Queue change" }).click();
  const change = `${title}: 2 min`;
  await page.getByText(change, { exact: true }).waitFor();
  await page.getByRole("button", { name: `Cancel ${change}` }).click();
  await page.getByText("Pending changes").waitFor({ state: "detached" });
}
