// Tests the demo from a terminal, with computers off, and with each way to end it.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";

import { BINARY } from "../support/cluster.mjs";
import { expectNothingLeft, SLOW, temporaryFolder } from "../support/demo.mjs";
import { eventually, expect } from "../support/expect.mjs";
import { setUpPanel } from "../support/harness.mjs";

const GUIDE = readFileSync(
  new URL("../../../docs/tutorials/demo.md", import.meta.url),
  "utf8",
);

const { withCluster } = setUpPanel();

test("commands that the demo prints complete its three steps, as its guide says", async (t) => {
  const { folder, printed, run } = await startDemo(t);
  const runDocumented = (line) => {
    assert.ok(GUIDE.includes(`${line}\n`), line);
    return run(line);
  };

  await runDocumented(await printed(/covey demo sign .*/));
  await runDocumented(await printed(/covey demo off attic/));
  assert.match(
    await runDocumented(await printed(/covey demo read/)),
    /(desk|studio):\s+I was here/,
  );
  await runDocumented("covey demo on attic");

  await run(await printed(/covey demo question .*/));
  await printed(/You approved/);

  await runDocumented(await printed(/covey demo reserve .*/));
  await printed(/You won/);

  assert.match(await runDocumented("covey demo nodes"), /studio/);
  await runDocumented("covey demo job ls");
  const order = `covey demo agent call waiter order '{"dish": "pizza"}'`;
  assert.match(
    await eventually(() => runDocumented(order)),
    /pizza with 80 g of cheese/,
  );
  await expect
    .poll(() => run("covey demo logs guests"), SLOW)
    .toMatch(/got bread/);
  for (const agent of ["baker", "cook"])
    await expect
      .poll(() => run(`covey demo logs ${agent}`), SLOW)
      .toMatch(/has the oven/);
  assert.doesNotMatch(
    await run("covey demo problem ls || :"),
    /^problem.*(guests|waiter|baker|cook|pantry)/m,
  );
  await assert.rejects(
    run("covey demo node invite"),
    /keeps its three computers/,
  );
  await runDocumented("covey demo end");
  await expectNothingLeft(folder);
});

test("panel and guest book outlast the user's computer, and return after all were off", async (t) => {
  const { printed, run } = await startDemo(t);
  const panel = await printed(/http:.*token=\w+/);
  await run("covey demo sign still here");

  await withCluster(
    { expected: /status of 50\d|WebSocket/ },
    async ({ openWindow }) => {
      const { page } = await openWindow({ panel });
      const banner = page.getByRole("region", { name: "Demo" });
      const flip = async (name, checked) => {
        await banner.getByRole("switch", { name }).click();
        await banner.getByRole("switch", { name, checked }).waitFor();
      };

      await flip("desk", false);
      await expect(page.locator("main")).toContainText("desk is unreachable");
      assert.match(await run("covey demo read"), /still here/);

      await flip("studio", false);
      await expect(banner).toContainText("This needs a majority");

      await flip("attic", false);
      await page.reload();
      await expect(banner).toContainText("All computers are off");

      for (const name of ["desk", "attic", "studio"]) await flip(name, true);
      await banner.getByRole("button", { name: /^Bid/ }).waitFor(SLOW);
      await page.locator("main h1").waitFor();
      assert.match(
        await eventually(() => run("covey demo read")),
        /still here/,
      );
    },
  );
});

test("latecomer wins an auction after a rival has won one, also with a computer off", async (t) => {
  const { printed, run } = await startDemo(t);
  await run("covey demo off attic");
  const reservations = async () =>
    JSON.parse(await run("covey demo --json reservation ls"));
  await expect(async () => {
    const rows = await reservations();
    assert.ok(
      rows.some(({ phase, price }) => phase === "released" && price > 0),
    );
    assert.ok(rows.some(({ phase }) => phase === "active"));
  }).toPass(SLOW);

  await run(await printed(/covey demo reserve .*/));

  await printed(/You won/);
  await run("covey demo node wake attic");
  await expect.poll(() => run("covey demo nodes")).toMatch(/attic.*alive/);
});

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGKILL"]) {
  test(`demo leaves nothing after ${signal}`, async (t) => {
    const { folder, child } = await startDemo(t);

    child.kill(signal);

    await expectNothingLeft(folder);
  });
}

test("two clicks start one demo, which ends with the node that started it", async (t) => {
  const folder = temporaryFolder(t);
  await withCluster({ env: { TMPDIR: folder } }, async ({ cluster }) => {
    const node = await cluster.start("own");
    const [first, second] = await Promise.all([
      node.call("demo.start"),
      node.call("demo.start"),
    ]);
    assert.equal(first.url, second.url);

    await node.kill();

    await expectNothingLeft(folder);
  });
});

/** Starts `covey demo` without a search path, and with variables that it has to ignore. */
async function startDemo(t) {
  t.after(() => child.kill());
  const folder = temporaryFolder(t);
  const env = {
    TMPDIR: folder,
    HOME: folder,
    PATH: "",
    COVEY_HOME: `${folder}/own`,
    COVEY_JOIN_KEY: "of another cluster",
  };
  const child = spawn(BINARY, ["demo"], {
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  let output = "";
  child.stdout.on("data", (text) => (output += text));

  /** Waits until the demo has printed `pattern`, and returns the match. */
  async function printed(pattern) {
    await expect.poll(() => output, SLOW).toMatch(pattern);
    return output.match(pattern)[0];
  }

  async function run(line) {
    const args = ["-c", line.replace("covey", '"$0"'), BINARY];
    return (await promisify(execFile)("/bin/sh", args, { env })).stdout;
  }

  await printed(/Type the commands/);
  return { folder, child, printed, run };
}
