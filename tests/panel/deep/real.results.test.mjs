// Tests on a real node that the results of jobs reach their user.

import { test } from "node:test";

import { expect } from "../support/expect.mjs";
import { fill, press } from "../support/forms.mjs";
import { setUpPanel } from "../support/harness.mjs";

const { real } = setUpPanel();

test("job without a folder for results offers its files, and runs again", async () => {
  await real({}, async ({ page, node, go }) => {
    await go("#/jobs?do=run");
    await fill(page, "Command", "seq 3 > sorted.txt");
    await press(page, "Start");

    await page.getByText("Files that the job wrote").waitFor();
    await page.getByRole("button", { name: "Download…" }).waitFor();
    await press(page, "Run again");

    const readSuccesses = async () =>
      (await node.call("map.list", {})).map(({ succeeded }) => succeeded);
    await expect.poll(readSuccesses).toEqual([1, 1]);
  });
});
