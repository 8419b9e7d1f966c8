// Tests the main path on three real nodes: join, start, call, crash, and loss of a node. The panel
// must paint each event, in its lists and on Home, once its node knows of it. This test prints
// the delays, and `cargo xtask bench panel` bounds them. At the end, a token is replaced, and the
// cluster recovers from the theft of its last admin.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { after, before, describe, test } from "node:test";

import { launch, open } from "../support/browser.mjs";
import { Cluster } from "../support/cluster.mjs";
import { go, findSeriousFaults } from "../support/harness.mjs";
import { findCard } from "../support/home.mjs";
import { matchRow, waitForListPaint } from "../support/paint.mjs";
import { PROGRAM } from "../support/program.mjs";
import { review } from "../support/review.mjs";
import { findAgent, waitUntil } from "../support/seed.mjs";

/** The test times this many starts, crashes and calls, and this many losses of a node. */
const SAMPLES = 10;
const LOSSES = 3;
/** Two readings of one machine's clock differ by this at most. */
const CLOCK_TOLERANCE_MS = 5;
/** This timeout leaves room for a busy machine. */
const TIMEOUT_MS = 30_000;
const OUT = new URL("out/", import.meta.url).pathname;

/** Returns the chip of an agent on Home, with a status mark that matches `health`. */
const describeChip = (name, health) => ({
  selector: `[data-row="agent ${name}"]`,
  pattern: health,
});
/** Returns the card of a computer on Home, with a text that matches `pattern`. */
const describeCard = ({ id }, pattern) => ({
  selector: `[data-computer="${id}"] header`,
  pattern,
});

/** Returns the event, the row and the chip that show the start of an agent. */
const describeStart = (name) => ({
  matches: ({ payload }) =>
    payload.kind === "agent_started" && payload.name === name,
  row: {
    selector: "[role=row]",
    pattern: matchRow(name, "Running"),
  },
  shape: describeChip(name, /Healthy/),
});

function makeSpec(name, runtime, restart = {}) {
  return {
    name,
    runtime,
    capabilities: [],
    restart: {
      policy: "permanent",
      max_restarts: 5,
      window_ms: 60_000,
      backoff_ms: 100,
      ...restart,
    },
    placement: { os: [], arch: [], labels: {} },
    limits: { memory_mib: 256, handle_ms: 1_000, stop_ms: 1_000, mailbox: 16 },
  };
}

/** Returns the key of a computer as the panel shows it. */
const fingerprintOf = ({ id }) => id.match(/.{4}/g).join(" ");

/** Opens the panel of a node in a new window. */
async function openWindow(browser, node) {
  const window = await open(browser, node.panel);
  window.page.setDefaultTimeout(TIMEOUT_MS);
  return window;
}

/** Types `name` into the open dialog, and presses the button of its action. */
async function confirmAction(page, name, action) {
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel(`Type ${name} to confirm`).fill(name);
  await dialog.getByRole("button", { name: action, exact: true }).click();
}

/** Returns the value at or below which `share` of the values lie. */
function percentile(values, share) {
  const sortedValues = values.toSorted((a, b) => a - b);
  return sortedValues[Math.ceil(share * sortedValues.length) - 1];
}

describe("three real nodes", { concurrency: false }, () => {
  const cluster = new Cluster();
  let hasFailed = false;
  let browser, studio, kitchen, attic, page, faults, home, waitForEvent;
  let kitchenWindow, atticWindow;
  const delays = new Map();
  const seenStamps = new Set();

  before(async () => {
    browser = await launch();
    studio = await cluster.start("studio");
    kitchen = await cluster.start("kitchen", "--label", "floor=upper");
    attic = await cluster.start("attic", "--label", "floor=upper");
    ({ page, faults } = await open(browser, studio.panel));
    home = await open(browser, studio.panel);
    waitForEvent = await studio.watchEvents();
  });

  after(async () => {
    await browser?.close();
    await cluster.end();
  });

  /**
   * Declares a step. After a failure, the logs of the nodes are printed and later steps are
   * skipped.
   */
  function step(name, act) {
    test(name, { timeout: 4 * TIMEOUT_MS }, async (t) => {
      if (hasFailed) {
        t.skip("an earlier step failed");
        return;
      }
      // A step that times out never gets to clear the flag.
      hasFailed = true;
      try {
        await act(t);
        hasFailed = false;
      } catch (error) {
        t.diagnostic(cluster.logs());
        mkdirSync(OUT, { recursive: true });
        await page?.screenshot({ path: `${OUT}real-failure.png` });
        throw error;
      }
    });
  }

  /** Records the delay from an event to its paint. */
  function recordDelay(label, delayMs) {
    const samples = delays.get(label) ?? [];
    delays.set(label, [...samples, delayMs]);
  }

  /**
   * Runs `act`, waits for the event that `matches`, and then until list and Home have painted
   * it. Nothing may be painted before the node knows of the event. A node knows its own events from
   * their stamp, and other events from when it pushes them. A repeated event is recorded late, and
   * carries the time of its occurrence.
   */
  async function timePaint(label, { matches, act, row, shape }) {
    const list = waitForListPaint(page, row.selector, row.pattern);
    const picture = waitForListPaint(home.page, shape.selector, shape.pattern);
    await act();
    const isNewMatch = (event) =>
      matches(event) && !seenStamps.has(JSON.stringify(event.stamp));
    const { event, pushedAt } = await waitForEvent(label, isNewMatch);
    seenStamps.add(JSON.stringify(event.stamp));
    const isOwnEvent = event.origin === studio.id;
    const knownAt = isOwnEvent
      ? (event.payload.since ?? event.stamp.wall)
      : pushedAt;
    for (const [view, paintedAt] of [
      ["list", await list],
      ["home", await picture],
    ]) {
      recordDelay(`${label}, ${view}`, paintedAt - knownAt);
      assert.ok(
        !isOwnEvent || paintedAt > knownAt - CLOCK_TOLERANCE_MS,
        `${label} was guessed (${view})`,
      );
    }
  }

  /** Returns the six digits and four words of the pairing code on a page. */
  async function readCode(codePage) {
    const digits = await codePage.locator(".code .digits").innerText();
    return {
      digits: digits.replaceAll(/\D/g, ""),
      words: await codePage.locator(".code .words").innerText(),
    };
  }

  /** Presses Accept and waits until the list and Home have the computer. */
  async function accept(node) {
    // A second admin lets the cluster grow after the loss of the first.
    const card = page.getByRole("region", {
      name: `${node.name} wants to join`,
    });
    await card.getByLabel("Role").selectOption("admin");
    await timePaint("join", {
      act: () =>
        page.getByRole("button", { name: `Accept ${node.name}` }).click(),
      matches: ({ payload }) =>
        payload.kind === "member_admitted" && payload.node === node.id,
      row: describeCard(node, /Up/),
      shape: describeCard(node, /Up/),
    });
    await card.waitFor({ state: "detached" });
  }

  /** Starts an agent from the dialog, and waits until the panel shows it running. */
  async function startAgent(template, name, fill = async () => {}) {
    await go(page, "#/agents");
    await page.getByRole("button", { name: "Start an agent" }).first().click();
    await page.getByText(template, { exact: true }).click();
    await page.getByLabel("Name").fill(name);
    await fill();
    await timePaint("start from the dialog", {
      act: () => page.getByRole("button", { name: `Start ${name}` }).click(),
      ...describeStart(name),
      // The page of the agent opens.
      row: {
        selector: "header.agent",
        pattern: new RegExp(`${name}\\b[^]*Running`),
      },
    });
  }

  /** Returns the name of the node on the agent's page. */
  function readHostName() {
    return page.locator("main .state a").innerText();
  }

  async function send(method, params) {
    await page.getByRole("button", { name: "Try it" }).click();
    await page.getByLabel("Method").fill(method);
    await page.getByLabel("Parameters (JSON)").fill(JSON.stringify(params));
    await page.getByRole("button", { name: "Send" }).click();
  }

  /** Kills a node, and waits until the page Computers shows the loss. */
  function killNode(node) {
    return timePaint("loss", {
      act: () => node.kill(),
      // Each node detects the failure separately, and its panel shows the local result.
      matches: ({ payload, origin }) =>
        payload.kind === "member_down" &&
        payload.node === node.id &&
        origin === studio.id,
      row: {
        selector: "[role=row]",
        pattern: new RegExp(`${node.name}.*Unreachable`),
      },
      shape: describeCard(node, /Unreachable/),
    });
  }

  /**
   * Restarts a lost node, and waits until list and Home show it, so that the next loss is
   * distinguishable.
   */
  async function restartNode(node) {
    await node.start();
    await go(page, "#/computers");
    await page
      .getByRole("row", { name: new RegExp(`${node.name}.*Up`) })
      .waitFor({ timeout: TIMEOUT_MS });
    const { selector, pattern } = describeCard(node, /Up/);
    await waitForListPaint(home.page, selector, pattern);
  }

  /** Returns the address of each page, and those of an agent and a node. */
  function listPages() {
    return [
      "#/",
      "#/agents",
      "#/agents/greeter",
      "#/computers",
      `#/computers/${kitchen.id}`,
      "#/computers?view=membership",
      "#/activity",
      "#/settings",
    ];
  }

  step("each computer is found by the others", async () => {
    for (const { name } of [kitchen, attic]) {
      await page.getByRole("button", { name: `Ask to join ${name}` }).waitFor();
    }
  });

  step(
    "command line asks, both sides show one code, and a click admits the node",
    async () => {
      await waitUntil("kitchen has found studio", async () => {
        const { nearby } = await kitchen.call("pairing.get");
        return nearby.some(({ name }) => name === "studio");
      });
      const output = await kitchen.covey("node", "ask", "studio");
      await page.getByText("kitchen wants to join").waitFor();
      const shownCode = await readCode(page);
      const request = await waitUntil("kitchen has the code", async () => {
        const { own_request: ownRequest } = await kitchen.call("pairing.get");
        return ownRequest?.digits && ownRequest;
      });
      assert.equal(shownCode.digits, request.digits.replaceAll(/\D/g, ""));
      for (const word of request.words)
        assert.ok(shownCode.words.includes(word), word);
      await kitchen.covey("accept", request.digits);
      await accept(kitchen);
      for (const word of request.words)
        assert.ok(output.includes(word), output);
    },
  );

  step(
    "panel asks, both screens show one code, and a click admits the node",
    async () => {
      const other = await open(browser, attic.panel);
      await other.page
        .getByRole("button", { name: "Ask to join studio" })
        .click();
      await page.getByText("attic wants to join").waitFor();
      await other.page.locator(".code").waitFor();
      assert.deepEqual(await readCode(page), await readCode(other.page));
      await other.page.getByRole("button", { name: "Codes match" }).click();
      await accept(attic);
      await findCard(other.page, "kitchen").waitFor();
      assert.deepEqual(other.faults, []);
      await other.close();
      await go(page, "#/computers");
      for (const { name } of [studio, kitchen, attic]) {
        await page
          .getByRole("row", { name: new RegExp(`${name}.*Up`) })
          .waitFor();
      }
    },
  );

  step("built-in agent starts, is found, and answers", async () => {
    await startAgent("Echo", "echo");
    const node = await waitUntil(
      "attic knows the host of echo",
      async () => (await findAgent(attic, "echo"))?.node,
    );
    const hostName = [studio, kitchen, attic].find(
      ({ id }) => id === node,
    ).name;
    assert.equal(await readHostName(), hostName);
    await send("echo", { word: "hello" });
    await page.getByText(`answered by ${hostName} in`).waitFor();
    await page.locator("main pre", { hasText: '"hello"' }).waitFor();
  });

  step(
    "program from the dialog runs on a node with its labels, and answers",
    async () => {
      await startAgent("Python", "greeter", async () => {
        await page.getByLabel("agent.py").fill(PROGRAM);
        await page.getByText("Placement", { exact: true }).click();
        await page.getByLabel("Required labels").fill("floor=upper");
      });
      const hostName = await readHostName();
      assert.ok(hostName === "kitchen" || hostName === "attic", hostName);
      for (let i = 1; i <= SAMPLES; i += 1) {
        const paint = waitForListPaint(
          page,
          "main pre",
          new RegExp(`Hello, Ada ${i}\\b`),
        );
        await send("greet", { name: `Ada ${i}` });
        const paintedAt = await paint;
        const answeredAt = await page.evaluate(
          () =>
            performance.timeOrigin +
            performance
              .getEntriesByType("resource")
              .findLast(({ name }) => name.endsWith("/agent.call")).responseEnd,
        );
        recordDelay("call, console", paintedAt - answeredAt);
        assert.ok(paintedAt > answeredAt, "the answer was guessed");
      }
      await page.getByText(`answered by ${hostName} in`).waitFor();
    },
  );

  step(
    "crash of the program is shown with its reason and its last output",
    async () => {
      await send("fall", {});
      await page.getByText("Overview", { exact: true }).click();
      await page
        .locator("main .exit", {
          hasText: /Exited with code 3\.[^]*the ladder slipped/,
        })
        .waitFor();
      await page.locator("main .state", { hasText: "Running" }).waitFor();
    },
  );

  step("starts and crashes are painted in the list and on Home", async () => {
    await go(page, "#/agents");
    for (let i = 1; i <= SAMPLES; i += 1) {
      const name = `sample-${i}`;
      const contents = Buffer.from(PROGRAM).toString("base64");
      const files = [{ path: "agent.py", contents }];
      const command = ["python3", "agent.py"];
      const spec = makeSpec(
        name,
        { kind: "program", stdio: "json_rpc", command, files },
        // The agent stays down until it is removed.
        { backoff_ms: TIMEOUT_MS },
      );
      await timePaint("start", {
        act: () => studio.call("agent.start", { spec, pin: studio.id }),
        ...describeStart(name),
      });
      await timePaint("crash", {
        act: () =>
          assert.rejects(studio.call("agent.call", { name, method: "fall" })),
        matches: ({ payload }) =>
          payload.kind === "agent_exited" && payload.name === name,
        row: {
          selector: "[role=row]",
          pattern: matchRow(name, "Restarting"),
        },
        shape: describeChip(name, /Unhealthy|Starting|Waiting/),
      });
      await studio.call("agent.remove", { name });
      await page
        .getByRole("row", { name: new RegExp(`${name}\\b`) })
        .waitFor({ state: "detached" });
    }
  });

  step("axe finds nothing serious on any page with live data", async () => {
    for (const theme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme: theme });
      for (const hash of listPages()) {
        await go(page, hash);
        await page
          .locator(hash.includes("/agents/") ? "main .state" : "main h1")
          .first()
          .waitFor({ state: "attached" });
        assert.deepEqual(
          await findSeriousFaults(page),
          [],
          `${hash} in ${theme}`,
        );
      }
    }
    await page.emulateMedia({ colorScheme: "light" });
  });

  step("node is killed, and its agent answers from another", async () => {
    await go(page, "#/agents/greeter");
    const firstHost = await readHostName();
    const [lostNode, other] =
      firstHost === "kitchen" ? [kitchen, attic] : [attic, kitchen];
    await go(page, "#/computers");
    await killNode(lostNode);
    await go(page, "#/agents/greeter");
    const movedState = page.locator("main .state", {
      hasText: new RegExp(`Running.*${other.name}`),
    });
    await movedState.waitFor({ timeout: TIMEOUT_MS });
    await send("greet", { name: "Grace" });
    await page.locator("main pre", { hasText: "Hello, Grace" }).waitFor();
    await page.getByText(`answered by ${other.name} in`).waitFor();
    await go(page, "#/");
    assert.deepEqual(await findSeriousFaults(page), []);

    await restartNode(lostNode);
    for (let i = 1; i < LOSSES; i += 1) {
      await killNode(lostNode);
      await restartNode(lostNode);
    }
  });

  step("each event was painted in the list and on Home", (t) => {
    for (const [label, times] of delays) {
      const [median, p95, max] = [0.5, 0.95, 1].map((share) =>
        percentile(times, share).toFixed(0),
      );
      t.diagnostic(
        `${label}: painted after p50 ${median} ms, p95 ${p95} ms, at most ${max} ms, n=${times.length}`,
      );
    }
    const counts = Object.fromEntries(
      [...delays].map(([label, times]) => [label, times.length]),
    );
    assert.deepEqual(counts, {
      "join, list": 2,
      "join, home": 2,
      "start from the dialog, list": 2,
      "start from the dialog, home": 2,
      "call, console": SAMPLES,
      "start, list": SAMPLES,
      "start, home": SAMPLES,
      "crash, list": SAMPLES,
      "crash, home": SAMPLES,
      "loss, list": LOSSES,
      "loss, home": LOSSES,
    });
    assert.deepEqual(home.faults, []);
  });

  step("console has no errors, and no other host was contacted", () => {
    // The call that crashed the program failed, and the browser logs that.
    assert.deepEqual(
      faults.filter((fault) => !/status of 50[0-9]|status of 409/.test(fault)),
      [],
    );
  });

  step(
    "replaced token opens nothing, and its panel stays connected",
    async () => {
      const oldPanel = new URL(attic.panel);
      atticWindow = await openWindow(browser, attic);
      const { page } = atticWindow;
      await go(page, "#/settings?tab=about");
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

  step("member succeeds the last admin, and another confirms it", async () => {
    await studio.call("secret.set", { name: "API_TOKEN", value: "first" });
    const heirs = [kitchen, attic];
    for (const { id } of heirs)
      await studio.call("member.role", { node: id, role: "operator" });
    for (const node of heirs)
      await waitUntil(
        `${node.name} knows the roles and the secret`,
        async () => {
          const nodes = await node.call("node.list");
          const secrets = await node.call("secret.list");
          const isOperator = ({ role, state }) =>
            role === "operator" && state === "alive";
          return (
            nodes.filter(isOperator).length === heirs.length &&
            secrets.some(({ readers }) => readers.includes(studio.id))
          );
        },
      );
    await studio.kill();
    kitchenWindow = await openWindow(browser, kitchen);
    const [heir, witness] = [kitchenWindow.page, atticWindow.page];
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
  });

  step("stolen admin is removed, and its secret is listed", async () => {
    const { page } = kitchenWindow;
    await page
      .getByRole("table", { name: "Members" })
      .getByRole("row")
      .filter({ has: page.getByRole("rowheader", { name: "studio" }) })
      .getByRole("button", { name: "Remove…" })
      .click();
    await page.getByRole("button", { name: "Lost or stolen…" }).click();
    await page.getByRole("button", { name: "Change API_TOKEN" }).waitFor();
    await review(page, "lost-or-stolen");

    await confirmAction(page, "studio", "Remove studio");

    await page.getByText("Every computer knows of the removal.").waitFor();
    await review(page, "lost-removed");
    // A request may meet the moment at which the token is replaced.
    const isUnexpected = (fault) => !/status of 401/.test(fault);
    assert.deepEqual(atticWindow.faults.filter(isUnexpected), []);
    assert.deepEqual(kitchenWindow.faults, []);
  });
});
