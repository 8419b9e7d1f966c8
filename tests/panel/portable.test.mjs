// Tests a laptop: its switch, its home network, and changes made away from home.

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeId } from "./replay/generate.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";

const { replay } = setUpPanel();

test("portable computer is away until its network is marked as home", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    const setNetwork = (home) =>
      node.patch("status", "status", {
        network: { name: "192.0.2.0/24", home },
        away: !home,
      });
    setNetwork(true);
    node.stub("node.portable", ({ portable }) =>
      node.patch("nodes", nodeId(0), { portable }),
    );
    node.stub("node.home", ({ home }) => {
      setNetwork(home);
      node.patch("nodes", nodeId(0), { away: !home });
    });
    await go(`#/computers/${nodeId(0)}`);
    await page.getByRole("switch", { name: "Portable" }).click();
    await page.getByText("This computer is portable").waitFor();
    // The longer hint moves the button, which would make a click miss it.
    await page.getByText("Covey uses this computer last").waitFor();
    await page.getByRole("button", { name: "Forget network" }).click();
    const awayButton = page.getByRole("button", { name: "Away from home" });
    await awayButton.waitFor();

    await page.getByRole("button", { name: "Mark as home…" }).click();
    await page
      .getByRole("button", { name: "Mark as home", exact: true })
      .click();

    await awayButton.waitFor({ state: "detached" });
    assert.deepEqual(node.requestsOf("node.home"), [
      { home: false },
      { home: true },
    ]);
  });
});

test("computer that is away asks before it stops an agent at home", async () => {
  await replay("three", {}, async ({ page, node, go }) => {
    node.patch("status", "status", { away: true });
    node.patch("nodes", nodeId(0), { portable: true, away: true });
    for (const id of [1, 2].map(nodeId))
      node.patch("nodes", id, { state: "down", link: null });
    node.patch("agents", "echo-0", { node: null, phase: null });
    node.stub("agent.stop");
    const stopAgent = async (answer) => {
      await page.getByRole("button", { name: "Stop", exact: true }).click();
      await page.getByRole("button", { name: "Stop echo-0" }).click();
      await page.getByText("cannot see echo-0").waitFor();
      await expectAccessible(page);
      await page.getByRole("button", { name: answer }).click();
    };
    await go("#/agents/echo-0");
    await page.getByRole("button", { name: "Away from home" }).waitFor();

    await stopAgent("Cancel");
    assert.deepEqual(node.requestsOf("agent.stop"), []);
    await stopAgent("Change anyway");

    await page.getByText("Stopping echo-0…").waitFor();
    assert.deepEqual(node.requestsOf("agent.stop"), [{ name: "echo-0" }]);
  });
});
