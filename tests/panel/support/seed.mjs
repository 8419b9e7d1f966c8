// Puts agents, locks, auctions and work into real nodes, for tests and for recordings.

import { readFileSync } from "node:fs";

import { PROGRAM } from "./program.mjs";
import { until } from "./webdriver.mjs";

export const NAMES = ["amber-otter", "brisk-heron", "calm-lynx"];
/** This timeout leaves room for a busy machine. */
export const TIMEOUT_MS = 60_000;
/** Leases, auctions and sessions of this duration outlast a test file. */
export const LONG_DURATION_MS = 3_000_000;

/** Completes its start, and answers nothing else. */
const SILENT_PROGRAM = `import json, sys
print(json.dumps({"jsonrpc": "2.0", "id": json.loads(input())["id"], "result": {}}), flush=True)
for line in sys.stdin:
    if json.loads(line).get("method") == "shutdown":
        break
`;
const DICE_SERVER = new URL(
  "../../../examples/agents/mcp/server.py",
  import.meta.url,
);

const builtinRuntime = (agent) => ({ kind: "builtin", agent });

export function pythonRuntime(source, stdio = "json_rpc") {
  const contents = Buffer.from(source).toString("base64");
  const files = [{ path: "agent.py", contents }];
  return { kind: "program", command: ["python3", "agent.py"], files, stdio };
}

const SPECS = {
  "echo-0": { runtime: builtinRuntime("echo") },
  "counter-1": { runtime: builtinRuntime("counter"), handoff: { state: true } },
  "planner-3": { runtime: pythonRuntime(PROGRAM), capabilities: ["plan"] },
  "echo-4": { runtime: builtinRuntime("echo") },
  "planner-7": { runtime: pythonRuntime(PROGRAM), capabilities: ["plan"] },
  "clerk-1": { runtime: builtinRuntime("delegate") },
  "clerk-2": { runtime: builtinRuntime("delegate") },
  scout: {
    runtime: pythonRuntime(SILENT_PROGRAM),
    limits: { handle_ms: LONG_DURATION_MS },
  },
  dice: { runtime: pythonRuntime(readFileSync(DICE_SERVER), "mcp") },
  site: {
    runtime: {
      kind: "program",
      command: ["sh", "-c", 'exec python3 -m http.server -b 127.0.0.1 "$PORT"'],
    },
    ports: [{ name: "web", protocol: "http" }],
    limits: { start_ms: TIMEOUT_MS },
  },
  notes: {
    runtime: {
      kind: "program",
      command: ["sh", "-c", 'date > "$COVEY_DATA/index.db"; exec sleep 900'],
    },
    data: {},
  },
};

/** Waits until `check` returns a truthy value, and returns that value. */
export const waitUntil = (description, check) =>
  until(description, check, 2 * TIMEOUT_MS);

/** Waits until the Raft group of `node` accepts proposals. */
export function waitForLeader(node) {
  return waitUntil(`${node.name} has a Raft leader`, () =>
    node.call("decision.get", { question: "ready" }),
  );
}

/** Lets `other` join the cluster of `node` with a role. */
export async function join(node, other, role = "admin") {
  const { link } = await node.call("invite.create", { role });
  await other.call("cluster.join", { link });
  await waitUntil(`${other.name} is a member`, async () => {
    const nodes = await node.call("node.list");
    return nodes.some(({ id, state }) => id === other.id && state === "alive");
  });
  await waitForLeader(other);
}

/** Returns the row of an agent, as `node` sees it. */
export async function findAgent(node, name) {
  return (await node.call("agent.list")).find(({ id }) => id === name);
}

/** Starts agents of `SPECS` by their names, and waits until they run. */
export async function startAgents(node, names, pin) {
  for (const name of names)
    await node.call("agent.start", { spec: { name, ...SPECS[name] }, pin });
  for (const name of names) {
    await waitUntil(
      `${name} runs`,
      async () => (await findAgent(node, name)).phase === "running",
    );
  }
}

/** Returns a `seed` for a test, which starts agents of `SPECS` on the first node. */
export function withAgents(...names) {
  return (node) => startAgents(node, names, node.id);
}

/** Pins an agent to `host`, and waits until it runs there. */
export async function moveAgent(node, name, host) {
  await node.call("agent.move", { name, to: host.id });
  await waitUntil(`${name} runs on ${host.name}`, async () => {
    const agent = await findAgent(node, name);
    return agent.node === host.id && agent.phase === "running";
  });
}

/**
 * Creates a lock of `holder` with a waiter, an election, a barrier, counters, variables and a
 * decision.
 */
export async function seedCoordination(node, holder = node) {
  const makeLease = (kind, name, session, options) => ({
    lock: { kind, name },
    session,
    lease_ms: LONG_DURATION_MS,
    ...options,
  });
  await holder.call(
    "lease.acquire",
    makeLease("lock", "nightly-backup", "operator"),
  );
  await node.call("lease.acquire", makeLease("election", "scheduler", "main"));
  await node.call(
    "lease.acquire",
    makeLease("semaphore", "downloads", "fetch", { permits: 3 }),
  );
  // These two requests wait until a test ends them, or until the node stops.
  const wait_ms = LONG_DURATION_MS;
  void Promise.allSettled([
    node.call(
      "lease.acquire",
      makeLease("lock", "nightly-backup", "waiter", { wait_ms }),
    ),
    node.call("barrier.wait", { barrier: "phase-two", parties: 3, wait_ms }),
  ]);
  // The sum is the largest value of a counter, which a JavaScript number cannot hold.
  for (const by of [9_223_372_036_854_775_000, 807])
    await node.call("counter.add", { counter: "builds", by });
  await node.call("counter.add", {
    counter: "visits",
    scope: "global",
    by: -3,
  });
  for (const [variable, scope, strategy] of [
    ["mode", "cluster"],
    ["note", "global", "keep_all"],
    ["scratch", "local"],
  ]) {
    const value = "fast";
    await node.call("variable.register", { variable, value, scope, strategy });
  }
  await node.call("decision.propose", { question: "release", value: "2.4" });
  await waitUntil("the waiters have arrived", async () => {
    const { locks, barriers } = await node.call("coordination.get");
    return barriers.length > 0 && locks.some(({ queue }) => queue.length > 0);
  });
}

/** Issues credits to the users of both nodes, and to the agent `planner-3`. */
export async function issueCredits(node, other) {
  for (const [to, amount] of [
    [`owner/${node.id}`, 1_000],
    [`owner/${other.id}`, 1_000],
    ["agent/planner-3", 500],
  ])
    await node.call("ledger.issue", { to, amount });
}

const AUCTION_OPTIONS = {
  english: { reserve: 40, increment: 5 },
  dutch: { start: 100, floor: 50, step: 5, interval: LONG_DURATION_MS / 2 },
  first_price: { reserve: 10 },
};

/** Opens an auction of the user of `seller`, and returns its number. */
export async function openAuction(seller, kind, lot) {
  const options = AUCTION_OPTIONS[kind];
  const terms = { kind, lot, duration_ms: LONG_DURATION_MS, options };
  return (await seller.call("auction.create", terms)).auction;
}

/** Places a sealed bid that is never revealed. */
export function commitBid(bidder, auction) {
  const commitment = "ab".repeat(32);
  return bidder.call("auction.commit", { auction, commitment });
}

/** Starts a vote in which `scout` never answers, and returns its number. */
export async function startVote(node, subject, answer_timeout_ms) {
  const { session } = await node.call("session.start", {
    protocol: "vote",
    subject,
    options: { early: "no" },
    participants: ["clerk-1", "clerk-2", "scout"],
    answer_timeout_ms,
    timeout_ms: LONG_DURATION_MS,
  });
  return session;
}
