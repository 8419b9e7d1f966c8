// Tests coordination on real nodes: a revoked lease, a conflicting write, and a forced recovery.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { launch, open } from "../support/browser.mjs";
import { Cluster } from "../support/cluster.mjs";
import { go } from "../support/harness.mjs";
import { until } from "../support/webdriver.mjs";

const TIMEOUT_MS = 60_000;
const cluster = new Cluster();
let browser;
let studio;

before(async () => {
  browser = await launch();
  studio = await cluster.start("studio");
  await until(
    "the Raft group is ready",
    () =>
      studio
        .call("counter.add", { counter: "ready", by: 1 })
        .catch(returnFalse),
    TIMEOUT_MS,
  );
});

after(async () => {
  await browser?.close();
  await cluster.end();
});

test("token of a lock that the panel revoked is rejected", async () => {
  const lock = { kind: "lock", name: "backup" };
  const firstLease = await studio.call("lease.acquire", {
    ...{ lock, session: "job", lease_ms: 600_000 },
  });
  const { page, faults, close } = await open(browser, studio.panel);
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
  const readTrace = () => studio.call("event.trace", { correlation: "backup" });
  await until(
    "all events are stored",
    async () => (await readTrace()).events.length === 3,
    TIMEOUT_MS,
  );
  const { events } = await readTrace();
  assert.deepEqual(
    events.map(({ payload }) => [payload.kind, payload.token, payload.reason]),
    [
      ["lease_granted", firstLease.token, undefined],
      ["lease_ended", firstLease.token, "revoked"],
      ["lease_granted", nextLease.token, undefined],
    ],
  );
  assert.ok(events.every(({ actor }) => actor === studio.id));
  assert.deepEqual(faults, []);
  await close();
});

test("conflicting write shows both values, and can overwrite", async () => {
  await studio.call("variable.set", { variable: "mode", value: "slow" });
  const { page, close } = await open(browser, studio.panel);
  await go(page, "#/settings?tab=developer");
  await page.getByRole("button", { name: "Open mode" }).click();
  await page.getByLabel("Value").fill("mine");
  const { version } = await studio.call("variable.set", {
    ...{ variable: "mode", value: "theirs" },
  });
  await page.getByRole("button", { name: "Save" }).click();
  const conflict = page.getByRole("alert");
  await conflict.getByText("theirs", { exact: true }).waitFor();
  await conflict.getByText(/studio wrote version [\d,]+ meanwhile/).waitFor();
  assert.equal(await page.getByLabel("Your value").inputValue(), "mine");
  const conflictRead = await studio.call("variable.get", { variable: "mode" });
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
  await close();
});

test("without a quorum, settings are queued, and the panel forces a recovery", async () => {
  const kitchen = await cluster.start("kitchen");
  const { link } = await studio.call("invite.create", { role: "admin" });
  await kitchen.call("cluster.join", { link });
  await studio.call("variable.set", { variable: "mode", value: "kept" });
  await until(
    "kitchen has the variable",
    async () => {
      const args = { variable: "mode", stale: true };
      const reply = await kitchen.call("variable.get", args).catch(returnFalse);
      return reply?.found?.value === "kept";
    },
    TIMEOUT_MS,
  );
  await studio.kill();

  const { page, close } = await open(browser, kitchen.panel);
  page.setDefaultTimeout(TIMEOUT_MS);
  await go(page, "#/settings?tab=developer");
  const recoveryCard = page.getByRole("region", { name: "Forced recovery" });
  await recoveryCard
    .getByText(
      "Lost: changes that studio acknowledged while this computer was offline.",
    )
    .waitFor({ timeout: TIMEOUT_MS });
  await queueAndWithdraw(page);
  await go(page, "#/settings?tab=developer");
  const status = await kitchen.call("status.get");
  await recoveryCard.getByRole("button", { name: "Force recovery…" }).click();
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
    .waitFor({ timeout: TIMEOUT_MS });

  const { found: variable } = await kitchen.call("variable.get", {
    variable: "mode",
  });
  assert.equal(variable.value, "kept");
  await close();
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

/** Treats an error as "not yet". */
function returnFalse() {
  return false;
}
