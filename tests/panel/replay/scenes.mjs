// Defines the situations that the panel must show well. Each is a recording, which may be enlarged
// or given a fault.

import {
  emit,
  generateAgents,
  generateHeat,
  growNodes,
  nodeId,
  setAgents,
} from "./generate.mjs";
import { makeHousehold } from "./household.mjs";
import { ReplayNode } from "./node.mjs";

const MINUTE_MS = 60_000;

export const SCENES = {
  /** The node is new and alone. */
  alone: () => new ReplayNode("alone"),
  /** The node has discovered two others. */
  nearby: () => new ReplayNode("nearby"),
  /** The node has sent a join request. */
  asking: () => new ReplayNode("asking"),
  /** The node has received a join request. */
  request: () => new ReplayNode("request"),
  /** The first of three nodes runs all agents. */
  uneven: () => new ReplayNode("uneven"),
  /** Three healthy nodes have agents, sessions, auctions and locks. */
  three() {
    const node = new ReplayNode("three");
    generateHeat(node);
    return node;
  },

  /** Two of three nodes are down. */
  minority: () => new ReplayNode("minority"),

  /** A computer asks to join, one agent has failed, and one has an address. */
  home() {
    const node = new ReplayNode("failing");
    generateHeat(node);
    const { requests } = SCENES.request().row("pairing");
    const stranger = { node: "beef".repeat(16), name: "quiet-falcon" };
    node.patch("pairing", "pairing", {
      requests: [{ ...requests[0], ...stranger }],
    });
    return node;
  },

  /** Six nodes run 40 agents. One node is down, one is suspect, and agents fail. */
  trouble() {
    const node = new ReplayNode("trouble");
    const recordedAgents = node.rows("agents");
    growNodes(node, 6);
    generateHeat(node);
    generateAgents(node, 40 - recordedAgents.length);
    const generatedAgents = node
      .rows("agents")
      .map((agent) => ({ ...agent, id: `${agent.id}b` }))
      .map((agent, index) => ({ ...agent, node: nodeId(3 + (index % 3)) }));
    setAgents(node, [...recordedAgents, ...generatedAgents]);
    node.patch("nodes", nodeId(3), {
      state: "suspect",
      seen_by: [{ node: nodeId(4), state: "alive" }],
    });
    const group = { name: "planning", strategy: "one_for_all", order: 1 };
    node.patch("agents", "planner-3", { group });
    node.patch("agents", "planner-7", {
      group,
      depends_on: ["echo-4"],
      phase: "backing_off",
      restarts: 2,
      last_exit: { reason: { kind: "killed", signal: 9 }, tail: [] },
    });
    addProblems(node);
    const [gate] = node.replyTo("guard.get").gates;
    gate.breaker = {
      phase: "open",
      by: nodeId(1),
      elapsed_ms: 2_400,
      retry_ms: 6_000,
    };
    // The recording keeps only some settings, and the history shows the key of any other.
    for (const { edits } of node.replyTo("setting.history"))
      for (const edit of edits)
        if (edit.key === "voters.probation") edit.key = "locks.lease";
    node.replyTo("setting.list").pending.push({
      id: "pending",
      change: "locks.lease=2m",
      requested: Date.now() - MINUTE_MS,
      expires: Date.now() + 59 * MINUTE_MS,
    });
    return node;
  },

  /** Within a day, a node was lost, one was drained, and names were claimed twice. */
  moves() {
    const node = new ReplayNode("trouble");
    const renderer = node.row("agents", "renderer");
    growNodes(node, 5);
    generateHeat(node);
    generateAgents(node, 18);
    node.setRows("events", []);
    addStarts(node);
    addLoss(node);
    addDrain(node);
    addClaims(node);
    setAgents(node, [...node.rows("agents"), renderer]);
    return node;
  },

  /** A server, a desktop and a Raspberry Pi run 30 agents, mostly stacks. */
  household: makeHousehold,

  load: () => makeLargeCluster(50, 1_000),
  many: () => makeLargeCluster(12, 10_000),
};

function makeLargeCluster(nodes, agents) {
  const node = SCENES.three();
  growNodes(node, nodes);
  generateHeat(node);
  generateAgents(node, agents);
  return node;
}

/** Adds an event that `origin` recorded `minutes` ago. */
function emitPast(node, minutes, origin, payload, sentence) {
  emit(node, payload, { origin, agoMs: minutes * MINUTE_MS, sentence });
}

const agentsOn = (node, index) =>
  node.rows("agents").filter((agent) => agent.node === nodeId(index));

/** Adds a notice, and a problem whose remedy needs a confirmation. */
function addProblems(node) {
  const { problems, cluster } = node.row("status");
  const problem = { ...problems[0], next: null };
  const name = "notes";
  const remedy = {
    label: "Start on amber-otter",
    line: `covey data accept-loss ${name}`,
    action: { command: "data.accept_loss", arguments: { name } },
    warning: `${name} starts without the changes after the snapshot.`,
    snapshot_taken: Date.now() - MINUTE_MS,
  };
  const dataProblem = {
    ...problem,
    kind: "data_waiting",
    subject: { agent: name },
    text: `${name} waits for calm-lynx, which may have its newest data`,
    detail: "It continues without a loss when calm-lynx is back.",
    remedies: [remedy],
  };
  const notice = {
    ...problem,
    kind: "no_failover",
    subject: { cluster },
    severity: "notice",
    text: "Only one admin",
    detail:
      "If you lose that computer, no new computer can join. Give another computer the role Admin.",
  };
  node.patch("status", "status", {
    problems: [dataProblem, ...problems, notice],
  });
}

function addStarts(node) {
  const emitStart = (minutes, origin, name) =>
    emitPast(node, minutes, origin, { kind: "agent_started", name });
  const emitExit = (minutes, origin, name, code, next) => {
    const reason = { kind: "exited", code };
    emitPast(node, minutes, origin, {
      kind: "agent_exited",
      name,
      reason,
      next,
    });
  };
  for (const { id: name, node: origin } of node.rows("agents")) {
    node.patch("agents", name, { since: Date.now() - 40 * MINUTE_MS });
    emitPast(node, 13.5, origin, {
      kind: "agent_placed",
      name,
      reason: "unplaced",
    });
    emitStart(13.4, origin, name);
  }
  for (const [minutes, duration] of [
    [45, 6],
    [26 * 60, 50],
  ]) {
    emitStart(minutes, nodeId(0), "importer");
    emitExit(minutes - duration, nodeId(0), "importer", 0, "finished");
  }
  for (const minutes of [11, 9.5]) {
    emitExit(minutes, nodeId(3), "planner-3", 1, "starting");
    emitStart(minutes - 0.1, nodeId(3), "planner-3");
  }
}

/** The third node was lost eight minutes ago, and its agents failed over. */
function addLoss(node) {
  const lostId = nodeId(2);
  emitPast(node, 8, nodeId(0), {
    kind: "member_down",
    node: lostId,
    cause: "silent",
  });
  agentsOn(node, 2).forEach(({ id: name }, index) => {
    const to = nodeId([0, 1, 3][index % 3]);
    emitPast(node, 7.9, to, {
      kind: "agent_placed",
      name,
      reason: "node_down",
    });
    emitPast(node, 7.8, to, { kind: "agent_started", name });
    node.patch("agents", name, {
      node: to,
      since: Date.now() - 7.8 * MINUTE_MS,
    });
  });
  node.patch("nodes", lostId, {
    since: Date.now() - 8 * MINUTE_MS,
    seen_by: [{ node: nodeId(4), state: "suspect" }],
  });
  const { link } = node.row("nodes", nodeId(3));
  node.patch("nodes", nodeId(3), {
    link: { ...link, converged: false, silence_ms: 1_340 },
  });
  node.replyTo("event.statistics").lags = [1, 2, 3, 4].map((index) => ({
    node: nodeId(index),
    events: index === 2 ? 7 : 0,
  }));
}

/** The second node is cordoned. The fifth is drained, and one of its hand-offs failed. */
function addDrain(node) {
  const [firstId, secondId, fifthId] = [0, 1, 4].map(nodeId);
  const cordon = { cordoned: true, leaving: false, drain: null };
  emitPast(
    node,
    4,
    firstId,
    {
      kind: "node_cordoned",
      node: secondId,
      cordoned: true,
    },
    [{ node: firstId }, " closed ", { node: secondId }, " to new agents"],
  );
  node.patch("nodes", secondId, { scheduling: cordon });

  const deadline = Date.now() + 7 * MINUTE_MS;
  emitPast(
    node,
    3,
    firstId,
    {
      kind: "drain_requested",
      node: fifthId,
      until: deadline,
    },
    [{ node: firstId }, " began to move the agents off ", { node: fifthId }],
  );
  const [firstAgent, secondAgent, stuckAgent] = agentsOn(node, 4).map(
    ({ id }) => id,
  );
  for (const [name, to, minutes] of [
    [firstAgent, firstId, 2.8],
    [secondAgent, nodeId(3), 1.8],
  ]) {
    emitPast(node, minutes, fifthId, { kind: "agent_handed_over", name, to });
    emitPast(node, minutes - 0.05, to, { kind: "agent_started", name });
    const since = Date.now() - (minutes - 0.05) * MINUTE_MS;
    node.patch("agents", name, { node: to, since });
  }
  node.patch("agents", stuckAgent, { phase: "migrating", moving_to: firstId });
  const failures = [
    { name: stuckAgent, reason: "it gave no state within 10 s" },
  ];
  node.patch("nodes", fifthId, {
    scheduling: {
      ...cordon,
      drain: { deadline, remaining: 1, moved: 2, failed: failures },
    },
  });
}

/** An agent and a name were each claimed by two nodes. */
function addClaims(node) {
  emitPast(
    node,
    1,
    nodeId(1),
    {
      kind: "claim_lost",
      name: "planner-3",
      winner: nodeId(3),
      reason: "epoch",
      lost: {},
      won: {},
    },
    [{ node: nodeId(1) }, " stopped its duplicate of ", { agent: "planner-3" }],
  );
  const claim = {
    kind: "claim_lost",
    name: "studio/printer",
    winner: nodeId(0),
    reason: "earlier",
    lost: { port: "9101", zone: "attic" },
    won: { port: "9100", tags: ["colour", "a3"], zone: "attic" },
  };
  emitPast(node, 0.5, nodeId(3), claim, ["studio/printer: claimed first"]);
}
