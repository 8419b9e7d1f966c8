// Tests a reservation and its auction, and the names of their people, on two real nodes, with the defaults.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, setUpPanel } from "./support/harness.mjs";

const { real } = setUpPanel();

const press = (page, name) =>
  page.getByRole("button", { name, exact: true }).click();

async function saveName(page, name) {
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name", { exact: true }).fill(name);
  await press(dialog, "Save");
  await dialog.waitFor({ state: "detached" });
}

test("computer is reserved by a named person, contested, defended from a narrow window, and given up", async () => {
  await real({ nodes: 2 }, async ({ page, node, other, openWindow }) => {
    await go(page, "#/auctions");
    await press(page, "Reserve a computer");
    const form = page.getByRole("dialog");
    await form.getByRole("combobox").selectOption(other.id);
    await press(form, "Reserve");
    await page.getByText(`${other.name} is yours until`).waitFor();

    const rival = await openWindow(other);
    await rival.go("#/");
    await rival.page
      .getByText(`reserved for the person at ${node.name}`)
      .waitFor();
    await press(page, "Add your name…");
    await saveName(page, "Ann");
    await rival.page.getByText("reserved for Ann").waitFor();

    await rival.go(`#/computers/${other.id}`);
    await press(rival.page, "Reserve…");
    await press(rival.page, "Bid for it");
    await rival.page.getByText("You lead with 3 credits.").waitFor();

    await go(page, `#/computers/${other.id}`);
    await press(page, "Who uses it?");
    await saveName(page, "Ben");
    await go(page, "#/");
    await page
      .getByText(`Ben bids for time on ${other.name} that you have reserved`)
      .first()
      .waitFor();
    await go(page, "#/auctions");

    await page.setViewportSize({ width: 390, height: 800 });
    await press(page, "Bid…");
    await page.getByLabel("Your bid").fill("100");
    const field = await page.getByLabel("Your bid").boundingBox();
    const chart = await page
      .getByRole("heading", { name: "Price over time" })
      .boundingBox();
    assert.ok(field.y < chart.y, "the form stands above the chart");
    await press(page, "Bid");
    await rival.page.getByText("Ann leads with 100 credits.").waitFor();

    await go(page, "#/auctions");
    await press(page, "Give up…");
    await press(page, "Give up reservation");
    await page.getByText("is reserved for Ben from").first().waitFor();
  });
});
