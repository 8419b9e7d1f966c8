// The recorder takes real nodes through these scenarios. Each step continues from the one before
// it, and returns the contents of the recording that has its name.

import {
  findAgent,
  commitBid,
  issueCredits,
  join,
  LONG_DURATION_MS,
  moveAgent,
  NAMES,
  openAuction,
  seedCoordination,
  startAgents,
  startVote,
  waitForLeader,
  waitUntil,
} from "../support/seed.mjs";

export const SCENARIOS = [
  {
    steps: {
      alone: prepareAlone,
      nearby: prepareNearby,
      asking: prepareAsking,
      request: prepareRequest,
    },
  },
  {
    steps: {
      uneven: prepareUneven,
      three: prepareThree,
      failing: prepareFailing,
      trouble: prepareTrouble,
      minority: prepareMinority,
    },
  },
];

const TOPICS = [...["status", "nodes", "agents", "pairing", "events"]];
/** Pages send these commands, without arguments, when they open. */
const READS = [
  ...["archive.list", "auction.list", "balancer.get", "cluster.plan"],
  ...["coordination.get", "data.list", "doctor.run", "event.statistics"],
  ...["guard.get", "map.list", "ledger.accounts", "ledger.costs"],
  ...["metrics.now", "model.list", "node.links", "rebalance.get"],
  ...["rebalance.preview", "schedule.list", "session.list", "session.records"],
  ...["address.status", "allowance.list", "reservation.list"],
  ...["backup.status", "backup.restore_status"],
  ...["assistant.keys", "model.keys", "secret.list"],
  ...["setting.history", "setting.list", "task.list", "trace.list"],
  ["agent.availability", { span_s: 604_800 }],
  "workflow.list",
  "data.disk",
  "metrics.load",
  ["schedule.preview", { cron: "0 2 * * *" }],
];
const AGENTS = [
  ...["echo-0", "counter-1", "planner-3", "echo-4", "planner-7"],
  ...["clerk-1", "clerk-2", "scout", "site"],
];
const HEAT = ["metrics.heat", { metric: "cpu", span_s: 900 }];
/** Steps of half a minute keep the recorded series short. */
const SERIES = { span_s: 900, step_s: 30 };
/** Time that the ended vote waits for an agent that never answers. The others must meet it. */
const ANSWER_TIMEOUT_MS = 5_000;

async function prepareAlone(cluster) {
  const node = await cluster.start(NAMES[0]);
  await waitForLeader(node);
  await waitForSamples(node, [{ node: node.id }]);
  return {
    topics: TOPICS,
    reads: [
      ...READS,
      ...["problem.rules", "auction.kinds", "metrics.list", "protocol.list"],
      "secret.list",
      ["node.log", { node: node.id, lines: 5 }],
      ["node.what_if", { node: node.id }],
      HEAT,
      ["metrics.get", { subject: { node: node.id }, ...SERIES }],
    ],
  };
}

async function prepareNearby(cluster) {
  await Promise.all(NAMES.slice(1).map((name) => cluster.start(name)));
  for (const node of cluster.nodes)
    await waitForPairing(node, ({ nearby }) => nearby.length === 2);
  return { base: "alone", topics: ["pairing"] };
}

async function prepareAsking({ nodes: [node, second] }) {
  await node.call("pairing.request", { node: second.id });
  await waitForPairing(
    node,
    ({ own_request }) => own_request.phase.kind === "waiting",
  );
  return { base: "alone", topics: ["pairing"] };
}

async function prepareRequest({ nodes: [node, , third] }) {
  await node.call("pairing.withdraw");
  await third.call("pairing.request", { node: node.id });
  await waitForPairing(node, ({ requests }) => requests.length > 0);
  return { base: "alone", topics: ["pairing"] };
}

async function prepareUneven(cluster) {
  const [node, ...others] = await Promise.all(
    NAMES.map((name) => cluster.start(name)),
  );
  await waitForLeader(node);
  // The load of the recording machine must raise no alert.
  await changeSetting(node, "alerts.after", "1h");
  await changeSetting(node, "voters.probation", "1s");
  await startAgents(node, AGENTS);
  for (const other of others) await join(node, other, "admin");
  await waitForSync(node);
  return { base: "three", topics: TOPICS, reads: ["rebalance.preview"] };
}

async function prepareThree({ nodes }) {
  const [node, other] = nodes;
  await Promise.all(
    AGENTS.map(async (name, index) => {
      await moveAgent(node, name, nodes[index % nodes.length]);
      await node.call("agent.move", { name, to: null });
    }),
  );
  await startAgents(node, ["notes"], node.id);
  await seedCoordination(node, other);
  const reads = await Promise.all([
    seedSettingsAndCalls(node, other),
    seedMarket(node, other),
    seedSessions(node),
    seedData(node),
  ]);
  const subjects = [
    { node: node.id },
    { agent: "planner-3" },
    { agent: "echo-0" },
    { agent: "site" },
  ];
  await waitForSamples(node, subjects);
  await waitForSync(node);
  await seedGuard(node);
  const spec = await node.call("agent.spec", { name: "echo-0" });
  return {
    base: "alone",
    topics: TOPICS,
    reads: [
      ...READS,
      ...reads.flat(),
      HEAT,
      ...subjects.map((subject) => ["metrics.get", { subject, ...SERIES }]),
      ...["planner-3", "counter-1", "notes", "site"].flatMap((name) =>
        ["agent.spec", "agent.history", "data.history"].map((command) => [
          command,
          { name },
        ]),
      ),
      ...["agent.explain", "agent.lease", "agent.logs", "agent.methods"].map(
        (command) => [command, { name: "planner-3" }],
      ),
      ["agent.availability", { name: "planner-3", span_s: 900 }],
      ["variable.get", { variable: "mode" }],
      ["agent.preview", { spec }],
      ["node.what_if", { node: other.id }],
    ],
  };
}

async function prepareFailing({ nodes: [node] }) {
  const name = "planner-3";
  const spec = await node.call("agent.spec", { name });
  // A transient agent that exceeds its restart limit is not started again.
  spec.restart = { ...spec.restart, policy: "transient", max_restarts: 0 };
  await node.call("agent.start", { spec, pin: node.id, replace: true });
  await waitUntil(`${name} has failed`, async () => {
    const { phase } = await findAgent(node, name);
    if (phase === "running")
      await node.call("agent.call", { name, method: "fall" });
    return phase === "failed";
  });
  await waitForProblem(node, "agent_unhealthy");
  return {
    base: "three",
    topics: ["status", "agents", ["logs", { name }]],
    reads: [["agent.logs", { name }]],
  };
}

async function prepareTrouble({ nodes: [node, , third] }) {
  const runtime = { kind: "builtin", agent: "echo" };
  const placement = { capabilities: ["gpu"] };
  await node.call("agent.start", {
    spec: { name: "renderer", runtime, placement },
  });
  await node.call("agent.stop", { name: "clerk-2" });
  await node.call("schedule.add", {
    name: "backup",
    cron: "0 2 29 2 *",
    zone: "Europe/Berlin",
    work: { job: { command: ["false"] } },
  });
  const { task: job } = await node.call("schedule.run", { name: "backup" });
  await waitForProblem(node, "schedule_failed");
  await third.kill();
  for (const kind of ["node_down", "agent_unplaced"])
    await waitForProblem(node, kind);
  await waitForLeader(node);
  return {
    base: "failing",
    topics: TOPICS,
    reads: [
      ...["coordination.get", "doctor.run", "node.links", "schedule.list"],
      "metrics.load",
      "map.list",
      ["job.output", { job }],
      HEAT,
      ...["planner-3", "renderer"].map((name) => ["agent.explain", { name }]),
    ],
  };
}

async function prepareMinority({ nodes: [node, second] }) {
  await second.kill();
  await waitForProblem(node, "no_quorum");
  return {
    base: "trouble",
    topics: ["status", "nodes"],
    reads: ["coordination.get", "coordination.recovery"],
  };
}

function waitForPairing(node, isReady) {
  return waitUntil(`the pairing of ${node.name} advances`, async () =>
    isReady(await node.call("pairing.get")),
  );
}

function waitForProblem(node, kind) {
  return waitUntil(`the problem ${kind} is listed`, async () => {
    const { problems } = await node.call("status.get");
    return problems
      .flatMap((problem) => [problem, ...(problem.consequences ?? [])])
      .some((problem) => problem.kind === kind);
  });
}

/** Waits until the heat map has a sample of each node, and the series one of each subject. */
async function waitForSamples(node, subjects) {
  const hasSample = (values) => values.some((value) => value !== null);
  await waitUntil("each node has a sample", async () => {
    const { rows } = await node.call(...HEAT);
    return rows.every(({ values }) => hasSample(values));
  });
  for (const subject of subjects) {
    await waitUntil(`${JSON.stringify(subject)} has a sample`, async () => {
      const { series } = await node.call("metrics.get", { subject, ...SERIES });
      return series.some(({ mean }) => hasSample(mean));
    });
  }
}

/** Waits until all nodes vote, are in sync, and have measured their links. */
function waitForSync(node) {
  return waitUntil("the cluster is in sync", async () => {
    const { group } = await node.call("coordination.get");
    const others = (await node.call("node.list")).filter((row) => !row.this);
    return (
      group.voters_reachable === NAMES.length &&
      others.every(({ link }) => link?.converged && link.rtt_us > 0)
    );
  });
}

function changeSetting(node, key, value, target = "cluster") {
  return node.call("setting.change", { changes: [{ key, target, value }] });
}

/** Changes settings, and makes calls with a rate limit and a trace. Returns the reads to record. */
async function seedSettingsAndCalls(node, other) {
  const { version } = await changeSetting(node, "locks.lease", "1m");
  await changeSetting(other, "locks.lease", "5m");
  await node.call("setting.roll_back", { to: version });
  await changeSetting(node, "log.level", "warn", { node: other.id });
  await changeSetting(node, "rates.rules", "agent.call:* 100/s");
  const changes = [{ key: "locks.lease", value: "2m" }];
  await node.call("setting.override", { changes });
  await waitUntil("a call counts towards the rate limit", async () => {
    await node.call("agent.call", { name: "planner-3", method: "greet" });
    return (await node.call("guard.get")).rates.length > 0;
  });
  const trace = "ab".repeat(16);
  const traceparent = `00-${trace}-${"11".repeat(8)}-01`;
  // The counter has no such method, so the trace has an error.
  const call = { name: "counter-1", method: "resize", traceparent };
  await node.call("agent.call", call).catch(() => {});
  return [["trace.get", { trace }]];
}

/** Opens an auction of each kind of bidding, and ends another. Returns the reads to record. */
async function seedMarket(node, other) {
  await issueCredits(node, other);
  const englishAuction = await openAuction(
    other,
    "english",
    "an hour of a GPU",
  );
  await node.call("auction.bid", { auction: englishAuction, amount: 70 });
  const dutchAuction = await openAuction(other, "dutch", "a rack");
  const sealedAuction = await openAuction(node, "first_price", "a domain");
  await commitBid(other, sealedAuction);
  const soldAuction = await openAuction(node, "english", "a batch job");
  await other.call("auction.bid", { auction: soldAuction, amount: 90 });
  await node.call("auction.close", { auction: soldAuction });
  return [
    ...[englishAuction, dutchAuction, sealedAuction, soldAuction].map(
      (auction) => ["auction.get", { auction }],
    ),
    ["ledger.statement", { account: `owner/${node.id}` }],
  ];
}

/** Runs one vote to its end, and leaves another running. Returns the reads to record. */
async function seedSessions(node) {
  const endedVote = await startVote(node, "deploy 2.4", ANSWER_TIMEOUT_MS);
  await waitUntil("the vote has ended", async () => {
    const { end } = await node.call("session.get", { session: endedVote });
    return end !== null;
  });
  const openVote = await startVote(
    node,
    "which index to build",
    LONG_DURATION_MS / 2,
  );
  return [endedVote, openVote].map((session) => ["session.get", { session }]);
}

/** Waits for the first snapshot of `notes`. Returns the reads to record. */
async function seedData(node) {
  const name = "notes";
  await waitUntil("the file is in a snapshot", async () => {
    const { total } = await node.call("data.files", { name });
    return total > 0;
  });
  return [["data.files", { name }]];
}

/** Makes a call that `scout` never answers. A node lists only the guards that are in use. */
async function seedGuard(node) {
  const call = { name: "scout", method: "greet" };
  node.call("agent.call", call).catch(() => {});
  await waitUntil("the call is in flight", async () => {
    const { gates, rates } = await node.call("guard.get");
    return rates.length > 0 && gates.some(({ running }) => running > 0);
  });
}
