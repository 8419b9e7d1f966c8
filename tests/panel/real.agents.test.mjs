// Tests agents on real nodes: start, call, crash, the loss of a computer, and dropped files.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { drawIcon } from "./replay/icon.mjs";
import { dropScript, dropText } from "./support/drop.mjs";
import { expect } from "./support/expect.mjs";
import { chooseProgram } from "./support/forms.mjs";
import { expectAccessible, setUpPanel } from "./support/harness.mjs";
import { findCard, findChip } from "./support/home.mjs";
import { findAgent, join } from "./support/seed.mjs";

const EXAMPLES = new URL("../../examples/import/", import.meta.url).pathname;

const { real } = setUpPanel();

test("another computer shows the icon of an app, which counts no request for it", async () => {
  await real(
    { names: ["studio", "attic"], role: "admin" },
    async ({ page, other }) => {
      const icon = drawIcon(1).toString("base64");
      // The PNG ends in a script, and the link names a host that must not be asked.
      const script = `
      echo '<link rel="icon" href="http://192.0.2.1/logo.png">' >index.html
      (echo ${icon} | base64 -d; echo '<script>') >logo.png
      exec python3 -m http.server -b 127.0.0.1 "$PORT"`;
      await other.covey(
        "start",
        "wiki",
        "--port",
        "0",
        "--on",
        "attic",
        "--",
        "sh",
        "-c",
        script,
      );

      const image = findChip(findCard(page, "attic"), "wiki").locator("img");
      await expect.poll(() => image.evaluate((it) => it.naturalWidth)).toBe(64);

      assert.equal(
        await image.getAttribute("src"),
        `data:image/png;base64,${icon}`,
      );
      assert.equal(
        (await findAgent(other, "wiki")).traffic.requests_per_min,
        0,
      );
    },
  );
});

test("program answers, shows its crash, and survives the loss of its computer", async () => {
  // The call that crashes the program fails, and the browser logs that.
  await real(
    { names: ["studio"], expected: /status of (409|50\d)/ },
    async ({ page, node, cluster, go }) => {
      const hosts = await Promise.all(
        ["kitchen", "attic"].map((name) =>
          cluster.start(name, "--label", "floor=upper"),
        ),
      );
      for (const host of hosts) await join(node, host, "admin");
      const state = page.locator("main .state");

      await go("#/agents");
      await page
        .getByRole("button", { name: "Start an agent" })
        .first()
        .click();
      await chooseProgram(page);
      await page.getByLabel("Name").fill("greeter");
      await page.getByText("Placement", { exact: true }).click();
      await page.getByLabel("Required labels").fill("floor=upper");
      await page.getByRole("button", { name: "Start greeter" }).click();
      await expect(state).toHaveText(/Running.*(kitchen|attic)/s);

      await send(page, "fall", {});
      await page.getByText("Overview", { exact: true }).click();
      await expect(page.locator("main .exit")).toHaveText(
        /Exited with code 3\..*the ladder slipped/s,
      );
      await expect(state).toContainText("Running");

      const agent = await findAgent(node, "greeter");
      const [lost, survivor] =
        agent.node === hosts[0].id ? hosts : hosts.toReversed();
      await expectGreeting(page, "Ada", lost);

      await lost.kill();
      await expect(state).toHaveText(
        new RegExp(`Running.*${survivor.name}`, "s"),
      );
      await page.getByText("Overview", { exact: true }).click();
      await expectGreeting(page, "Grace", survivor);

      await go("#/computers");
      const rowOf = (condition) =>
        page.getByRole("row", {
          name: new RegExp(`${lost.name}.*${condition}`),
        });
      await rowOf("Unreachable").waitFor();
      await lost.start();
      await rowOf("Up").waitFor();
    },
  );
});

test("edit that crashes the program reports its rollback, and dates the traceback", async () => {
  await real({}, async ({ page, node, go }) => {
    const script = `python3 -c "int('$PAGE_SIZE')" && exec sleep 900`;
    await node.covey(
      ...["start", "notes", "--env", "PAGE_SIZE=10"],
      ...["--", "sh", "-c", script],
    );
    const notices = page.getByRole("list", { name: "Notices" });

    await go("#/agents/notes?tab=settings");
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    await page.getByLabel("Value", { exact: true }).fill("ten");
    await page.getByRole("button", { name: "Apply 1 change" }).click();

    await expect(notices).toHaveText(/failed and was rolled back.*ValueError/s);
    await expect(notices).not.toContainText("Edited");
    await expect(page.locator("main .exit time")).toBeVisible();
  });
});

// Containers are started from a dropped compose file in `tests/cluster/panel.rs`, which has an engine.
test("dropped compose file shows its plan, and a Procfile starts from its plan", async () => {
  await real({}, async ({ page, node }) => {
    const dialog = page.getByRole("dialog");
    const compose = await readFile(`${EXAMPLES}compose.yaml`, "utf8");
    await dropText(page, "compose.yaml", compose.replace(":-changeme", ":?"));
    await dialog.getByRole("button", { name: "Show plan" }).click();
    await dialog.getByLabel("DB_PASSWORD").fill("changed");
    await dialog.getByText("Covey starts the stack library.").waitFor();
    const project = dialog.getByRole("listitem", { name: "library" });
    await project.getByText("localhost:8080").waitFor();
    await project.getByRole("list", { name: "Mounts" }).waitFor();
    await expectAccessible(page);

    await node.call("agent.start", {
      spec: { name: "clock", runtime: { kind: "builtin", agent: "ticker" } },
    });
    await page.evaluate(dropScript(`${EXAMPLES}Procfile`));
    await dialog.getByText("clock exists already").waitFor();
    await dialog.getByLabel("Prefix for the new names").fill("lab");
    await dialog.getByRole("listitem", { name: "lab-clock" }).waitFor();
    await dialog.getByRole("button", { name: "Start 2 agents" }).click();
    await dialog.getByText("2 agents started.").waitFor();
    await dialog
      .getByRole("listitem", { name: "lab-web" })
      .getByText("Running on")
      .waitFor();

    await dialog.getByRole("button", { name: "Done" }).click();
    await page.evaluate(dropScript(`${EXAMPLES}Procfile`));
    await dialog.getByLabel("Prefix for the new names").fill("lab");
    await dialog.getByText("Your cluster already matches this file.").waitFor();
  });
});

async function send(page, method, params) {
  await page.getByRole("button", { name: "Try it" }).click();
  await page.getByLabel("Method", { exact: true }).fill(method);
  await page.getByLabel("Parameters (JSON)").fill(JSON.stringify(params));
  await page.getByRole("button", { name: "Send" }).click();
}

async function expectGreeting(page, name, host) {
  await send(page, "greet", { name });
  await page.locator("main pre", { hasText: `Hello, ${name}` }).waitFor();
  await page.getByText(`answered by ${host.name} in`).waitFor();
}
