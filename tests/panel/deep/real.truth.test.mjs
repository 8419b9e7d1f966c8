// Injects faults in a seeded order into three real nodes, and mends them again. After each change,
// the view of the node must equal the truth that this test knows, and Home, the pages of the agents
// and `covey status` must state that view. The delays between the node and Home are printed.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join as joinPath } from "node:path";
import { after, before, test } from "node:test";

import { launch, open } from "../support/browser.mjs";
import { Cluster, readClock } from "../support/cluster.mjs";
import { go } from "../support/harness.mjs";
import {
  findAgent,
  join,
  moveAgent,
  pythonRuntime,
  TIMEOUT_MS,
  waitForLeader,
  waitUntil,
} from "../support/seed.mjs";

const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 10);
const SEED = Number.parseInt(process.env.COVEY_SEED ?? "1");
const AGENTS = ["hello", "shop", "site", "worker"];
/** The gateway counts the last minute in steps, so requests near its edge may be in or out. */
const [SURELY_COUNTED_MS, SURELY_DROPPED_MS] = [45_000, 75_000];

/** Answers with status 500 while the file in `FLAG` exists, and always on `/broken`. */
const SERVER = `import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        fails = os.path.exists(os.environ["FLAG"]) or self.path == "/broken"
        self.send_response(500 if fails else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
`;

const cluster = new Cluster();
const flagOf = (name) => joinPath(cluster.home, `${name}.fails`);
/** State of the cluster, as this test has caused it. */
const truth = {
  unhealthy: new Set(),
  isBackupFailing: false,
  /** Node that was killed. */
  lost: undefined,
  /** Requests to `shop`, each with its time and its status. */
  requests: [],
};
const delays = [];
let browser, studio, others, home, agentPage;

let state = SEED;
/** Returns a seeded number below `bound`, by the generator of Park and Miller. */
function random(bound) {
  state = ((state || 1) * 48_271) % 2_147_483_647;
  return state % bound;
}

function shuffle(items) {
  const remaining = [...items];
  return items.map(() => remaining.splice(random(remaining.length), 1)[0]);
}

before(async () => {
  browser = await launch();
  const names = ["studio", "laptop", "attic"];
  [studio, ...others] = await Promise.all(
    names.map((name) => cluster.start(name)),
  );
  await waitForLeader(studio);
  for (const other of others) await join(studio, other, "admin");
  const service = (name) => ({
    name,
    runtime: {
      ...pythonRuntime(SERVER, "log"),
      env: { FLAG: flagOf(name) },
    },
    ports: [
      {
        name: "web",
        protocol: "http",
        health: { path: "/", every_ms: 500, timeout_ms: TIMEOUT_MS },
      },
    ],
    limits: { start_ms: 5 * TIMEOUT_MS },
  });
  const loop = 'while [ ! -e "$0" ]; do sleep 0.2; done; exit 1';
  for (const spec of [
    { name: "hello", runtime: { kind: "builtin", agent: "echo" } },
    service("shop"),
    service("site"),
    {
      name: "worker",
      runtime: {
        kind: "program",
        command: ["sh", "-c", loop, flagOf("worker")],
      },
    },
  ])
    await studio.call("agent.start", { spec });
  await studio.call("schedule.add", {
    name: "backup",
    cron: "0 2 29 2 *",
    work: { job: { command: ["test", "!", "-e", flagOf("backup")] } },
  });
  home = (await open(browser, studio.panel)).page;
  agentPage = (await open(browser, studio.panel)).page;
  home.setDefaultTimeout(TIMEOUT_MS);
});

after(async () => {
  await browser?.close();
  await cluster.end();
});

const failingAgent = (name) => ({
  name: `${name} fails`,
  inject() {
    writeFileSync(flagOf(name), "");
    truth.unhealthy.add(name);
  },
  async mend() {
    rmSync(flagOf(name));
    await studio.call("agent.restart", { name });
    truth.unhealthy.delete(name);
  },
});

async function runBackup(fails) {
  if (fails) writeFileSync(flagOf("backup"), "");
  else rmSync(flagOf("backup"));
  await waitUntil("the run is accepted", async () => {
    await studio.call("schedule.run", { name: "backup" });
    return true;
  });
  truth.isBackupFailing = fails;
}

async function loseComputer() {
  const victim = others[random(others.length)];
  if ((await findAgent(studio, "hello")).node !== victim.id)
    await moveAgent(studio, "hello", victim);
  // A loss in the middle of a move has another story, so the move must be over on every node.
  for (const observer of cluster.nodes)
    await waitUntil(`${observer.name} knows the host of hello`, async () => {
      const { node, phase } = await findAgent(observer, "hello");
      return node === victim.id && phase === "running";
    });
  await compareAll("hello moved");
  const predicted = await waitUntil("hello has a takeover", async () => {
    const { node, takeover } = await findAgent(studio, "hello");
    return node === victim.id && takeover?.node;
  });

  await victim.kill();
  truth.lost = victim;

  await waitUntil("hello runs where the node predicted", async () => {
    const { node, health } = await findAgent(studio, "hello");
    return node === predicted && health === "healthy";
  });
}

async function sendRequests() {
  await waitUntil(
    "shop is healthy",
    async () => (await findAgent(studio, "shop")).health === "healthy",
  );
  const { port } = new URL(studio.panel);
  const headers = { host: `shop.localhost:${port}` };
  for (let remaining = 5 + random(20); remaining > 0; remaining -= 1) {
    const path = random(4) === 0 ? "/broken" : "/";
    const request = get({
      host: "127.0.0.1",
      port,
      path,
      headers,
      agent: false,
    });
    const [response] = await once(request, "response");
    await once(response.resume(), "end");
    truth.requests.push({ at: Date.now(), status: response.statusCode });
  }
}

const FAULTS = [
  failingAgent("worker"),
  failingAgent("site"),
  {
    name: "backup fails",
    inject: () => runBackup(true),
    mend: () => runBackup(false),
  },
  {
    name: "a computer is lost",
    inject: loseComputer,
    async mend() {
      await truth.lost.start();
      truth.lost = undefined;
    },
  },
  { name: "shop gets requests", inject: sendRequests },
];

async function readView() {
  const [status, agents] = await Promise.all([
    studio.call("status.get"),
    studio.call("agent.list"),
  ]);
  return { status, agents };
}

/** Asserts that a figure counts the requests of the last minute that `matches` selects. */
function assertCounts(figure, matches) {
  const countWithin = (ms) =>
    truth.requests.filter(
      (request) => Date.now() - request.at < ms && matches(request),
    ).length;
  const [min, max] = [
    countWithin(SURELY_COUNTED_MS),
    countWithin(SURELY_DROPPED_MS),
  ];
  assert.ok(
    min <= figure && figure <= max,
    `${figure} is not within ${min} to ${max}`,
  );
}

function assertViewIsTrue({ status, agents }) {
  assert.deepEqual(
    agents.map(({ id, health }) => [id, health]),
    AGENTS.map((name) => [
      name,
      truth.unhealthy.has(name) ? "unhealthy" : "healthy",
    ]),
  );
  for (const { id, node, takeover } of agents) {
    assert.notEqual(node, truth.lost?.id, `host of ${id}`);
    assert.ok(
      takeover && ![node, truth.lost?.id].includes(takeover.node),
      `takeover of ${id}`,
    );
  }
  const { traffic } = agents.find(({ id }) => id === "shop");
  assertCounts(traffic.requests_per_min, () => true);
  assertCounts(traffic.errors_per_min, ({ status }) => status >= 500);

  // Alerts about the load of this machine, or about past crashes, are not the test's doing.
  const problems = status.problems.filter(
    ({ severity }) => severity !== "notice",
  );
  assert.deepEqual(
    problems
      // An agent that fails soon after a move is listed inside the outage.
      .flatMap((problem) => [problem, ...(problem.consequences ?? [])])
      .filter(({ severity }) => severity !== "notice")
      .filter(({ text }) => !text.endsWith(" is back"))
      .filter(({ kind }) => kind !== "threshold")
      .map(({ text }) => text)
      .toSorted(),
    [
      truth.lost && `No connection to ${truth.lost.name}`,
      truth.isBackupFailing && "Schedule backup failed",
      truth.unhealthy.has("site") && "site fails its health check",
      truth.unhealthy.has("worker") && "worker keeps crashing",
    ].filter(Boolean),
  );
  const [total, healthy] = [
    AGENTS.length,
    AGENTS.length - truth.unhealthy.size,
  ];
  if (healthy < total)
    assert.equal(status.headline, `${healthy} of ${total} agents are healthy`);
  else if (problems.length === 0)
    assert.equal(status.headline, `All ${total} agents are healthy`);
  else
    assert.match(
      status.headline,
      new RegExp(`^${total} agents are running, but ${problems.length} `),
    );
  assert.equal(
    status.summary,
    truth.lost
      ? `2 computers are on, ${truth.lost.name} is unreachable.`
      : "3 computers are on.",
  );
}

/** Returns the pattern of the figure that Home shows for an agent. */
function figureOf({ health_note: note, traffic }) {
  if (note !== undefined) return note;
  const requests = traffic?.requests_per_min;
  return requests ? `\\b${requests} requests?/min` : "^(?![^]*requests?/min)";
}

async function assertHomeShows({ status, agents }) {
  assert.equal(
    await home.getByRole("heading", { level: 1 }).innerText(),
    status.headline,
  );
  const more = home
    .getByRole("region", { name: "Health" })
    .getByRole("button", { name: /^Show \d+ more$/ });
  if (await more.isVisible()) await more.click();
  const text = await home.locator("body").innerText();
  for (const statement of [
    status.summary,
    ...status.problems.map(({ text }) => text),
  ])
    assert.ok(text.includes(statement), statement);
  const problemCount = status.problems.filter(
    ({ severity }) => severity !== "notice",
  ).length;
  assert.equal(await home.locator("main .what").count(), problemCount);

  for (const node of cluster.nodes) {
    const card = home.getByRole("region", { name: node.name, exact: true });
    const itemsOf = (name) =>
      card.getByRole("list", { name }).getByRole("listitem");
    const hosted = agents.filter((agent) => agent.node === node.id);
    assert.equal(await itemsOf("Running").count(), hosted.length, node.name);
    for (const agent of hosted) {
      const link = home.getByRole("link", { name: agent.id, exact: true });
      const [item = ""] = await itemsOf("Running")
        .filter({ has: link })
        .allTextContents();
      assert.match(item, new RegExp(figureOf(agent)), agent.id);
      assert.match(
        item,
        agent.health === "healthy" ? /Healthy/ : /Unhealthy/,
        agent.id,
      );
    }
    for (const fold of await card
      .locator("details:not([open]) summary")
      .all()) {
      await fold.click();
      await itemsOf("Ready to take over").first().waitFor();
    }
    const standby = await itemsOf("Ready to take over").allInnerTexts();
    assert.deepEqual(
      standby.map((item) => item.trim().split(/\s/)[0]).toSorted(),
      agents
        .filter(({ takeover }) => takeover?.node === node.id)
        .map(({ id }) => id),
    );
  }
}

async function assertPageShows(name) {
  const { health, node, traffic } = await findAgent(studio, name);
  const state = await agentPage.locator("main .state").innerText();
  assert.match(state, health === "healthy" ? /Running/ : /Unhealthy|Failed/);
  assert.ok(
    state.includes(`on ${cluster.nodes.find(({ id }) => id === node).name}`),
    state,
  );
  if (traffic?.requests_per_min > 0) {
    const figure = `\\b${traffic.requests_per_min}\\b`;
    const pattern = new RegExp(
      `${figure}\\s*requests?|requests?\\D{0,30}${figure}`,
      "i",
    );
    assert.match(await agentPage.locator("main").innerText(), pattern);
  }
}

async function assertCommandLineShowsHeadline() {
  // The command fails while a problem is open.
  const output = await studio.covey("status").catch((error) => error.output);
  const { headline, summary } = await studio.call("status.get");
  assert.deepEqual(output.split("\n").slice(0, 2), [headline, summary]);
}

/** Waits until `check` no longer throws. */
const eventually = (description, check) =>
  waitUntil(description, async () => {
    await check();
    return true;
  });

async function compareAll(change) {
  await eventually(`${change}: the node knows`, async () =>
    assertViewIsTrue(await readView()),
  );
  const knownAt = readClock();
  await eventually(`${change}: Home shows it`, async () => {
    const view = await readView();
    assertViewIsTrue(view);
    await assertHomeShows(view);
  });
  delays.push(readClock() - knownAt);
  await eventually(
    `${change}: the command line agrees`,
    assertCommandLineShowsHeadline,
  );
  for (const name of AGENTS) {
    await go(agentPage, `#/agents/${name}`);
    await eventually(`${change}: the page of ${name} shows it`, () =>
      assertPageShows(name),
    );
  }
}

test(`screens state the truth under random faults, with seed ${SEED}`, async (t) => {
  try {
    await compareAll("at the start");
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const { name, inject } of shuffle(FAULTS)) {
        await inject();
        await compareAll(name);
        if (inject !== loseComputer) continue;
        const story = new RegExp(`${truth.lost.name} was lost; .+ moved to `);
        await home.getByText(story).first().waitFor();
      }
      for (const { name, mend } of shuffle(FAULTS.filter(({ mend }) => mend))) {
        await mend();
        await compareAll(`no longer: ${name}`);
      }
    }
  } catch (error) {
    t.diagnostic(cluster.logs());
    t.diagnostic(await home.locator("main").innerText());
    throw error;
  }
  const sorted = delays.map(Math.round).toSorted((a, b) => a - b);
  t.diagnostic(
    `from the node to Home in ${sorted.length} changes, including the comparison: ` +
      `median ${sorted[sorted.length >> 1]} ms, longest ${sorted.at(-1)} ms`,
  );
});
