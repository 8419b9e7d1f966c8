// Tests the map of calls and the page of an agent, with Python agents on real nodes.

import { test } from "node:test";

import { findMapCard } from "./support/calls.mjs";
import { expect } from "./support/expect.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const SALES = 7;

const PRICES = `import time, covey
agent = covey.Agent()

@agent.method
def price(seconds: float) -> int:
    time.sleep(seconds)
    return 12

agent.run()
`;

const SHOP = `import threading, covey
agent = covey.Agent()

@agent.method
def sell(seats: int, seconds: float = 0) -> str:
    """Sells some seats."""
    if seats > 4:
        raise ValueError("too many seats")
    return f"{seats * covey.call('prices', 'price', seconds=seconds)} euros"

def hold() -> None:
    with covey.lock("seats", wait=120):
        threading.Event().wait()

@agent.method
def reserve() -> None:
    threading.Thread(target=hold, daemon=True).start()

agent.run()
`;

const { real } = setUpPanel();

test("panel counts the calls of a client, finds the slow agent, calls a method and shows a lock", async () => {
  // The browser logs the call that raises an exception.
  const options = {
    names: ["studio", "attic"],
    role: "admin",
    expected: /status of 422/,
  };
  await real(options, async ({ page, node, go }) => {
    const start = (name, computer, program) =>
      node.covey(
        ...["start", name, "--on", computer, "--messages"],
        ...["--", "python3", "-c", program],
      );
    const callShop = (method, params = {}) =>
      node.call("agent.call", { name: "shop", method, params });
    await Promise.all([
      start("prices", "studio", PRICES),
      start("shop", "attic", SHOP),
    ]);
    await Promise.all(
      Array.from({ length: SALES }, () =>
        callShop("sell", { seats: 1, seconds: 2 }),
      ),
    );

    await go("#/agents");
    await page.getByRole("button", { name: "Show the map" }).click();
    await expect(findMapCard(page, "prices")).toHaveText(/studio.*Slow/s);
    await expect(findMapCard(page, "shop")).toHaveText(
      /attic.*Waits for prices/s,
    );
    await expectCounts(page, "Calls on the map", /studio → shop/, SALES, 0);
    await expectCounts(page, "Calls on the map", /shop → prices/, SALES, 0);

    await findMapCard(page, "shop").click();
    await page.getByRole("link", { name: "Open shop" }).click();
    await page.getByText("Sells some seats.").waitFor();
    await page.getByRole("link", { name: "sell", exact: true }).click();
    await sell(page, 2, "24 euros");
    await sell(page, 5, /Traceback.*in sell.*ValueError: too many seats/s);

    await go("#/agents/shop");
    await expectCounts(page, "Methods", /^sell/, SALES + 2, 1);
    await expectCounts(page, "Called by", /on studio/, SALES + 2, 1);
    await expectCounts(page, "Calls to", /prices/, SALES + 1, 0);

    const lock = { kind: "lock", name: "seats" };
    const locks = page.getByRole("region", { name: "Locks" });
    const { token } = await node.call("lease.acquire", {
      lock,
      session: "audit",
      lease_ms: 120_000,
    });
    await callShop("reserve");
    await expect(locks).toContainText(
      "Waits for the lock seats. Held by audit on studio.",
    );
    await node.call("lease.release", { lock, token });
    await expect(locks).toContainText("Holds the lock seats.");
    await expectAccessible(page);
  });
});

async function sell(page, seats, answer) {
  await page.getByLabel("seats", { exact: true }).fill(String(seats));
  await page.getByRole("button", { name: "Send" }).click();
  await expect(page.locator("main pre")).toHaveText(answer);
}

/** Asserts the columns Calls and Failed of a row. */
async function expectCounts(page, tableName, rowName, calls, failed) {
  const table = page.getByRole("table", { name: tableName, exact: true });
  const row = table.getByRole("row", { name: rowName });
  await row.waitFor();

  const headings = await table.getByRole("columnheader").allInnerTexts();
  const cell = (heading) =>
    row.locator("th, td").nth(headings.indexOf(heading));
  await expect(cell("Calls")).toHaveText(String(calls));
  await expect(cell("Failed")).toHaveText(String(failed));
}
