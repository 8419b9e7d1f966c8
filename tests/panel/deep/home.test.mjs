// Tests the picture on Home with a broken link, and with a large cluster.

import { test } from "node:test";

import { nodeId } from "../replay/generate.mjs";
import { expect } from "../support/expect.mjs";
import { expectAccessible, setUpPanel } from "../support/harness.mjs";
import { findCard } from "../support/home.mjs";

const { replay } = setUpPanel();

test("broken link between two other computers is shown on both", async () => {
  await replay("three", {}, async ({ page, node }) => {
    node.patch("nodes", nodeId(2), {
      seen_by: [{ node: nodeId(1), state: "down" }],
    });

    await findCard(page, "brisk-heron")
      .getByText("Does not reach calm-lynx")
      .waitFor();
    await findCard(page, "calm-lynx")
      .getByText("Does not reach brisk-heron")
      .waitFor();
  });
});

test("fifty computers are tiles, and a card counts the agents that it hides", async () => {
  await replay("load", {}, async ({ page, node }) => {
    node.patch("agents", "planner-951", { health: "unhealthy" });
    const card = findCard(page, "brisk-heron");
    await card.getByText("1 unhealthy").waitFor();

    await card.getByRole("button").click();

    const chips = card
      .getByRole("list", { name: "Running" })
      .getByRole("listitem");
    await expect(chips.first()).toHaveText(/planner-951/, {
      useInnerText: true,
    });
    await card.getByRole("button", { name: "Show 8 more" }).first().click();
    await expect(chips).toHaveCount(20);
    await expectAccessible(page);
  });
});
