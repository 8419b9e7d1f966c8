// Situations that the panel must show well: recordings, some of them enlarged or given a fault.

import {
  emit,
  generateAgents,
  generateHeat,
  growNodes,
  nodeId,
  setAgents,
} from "./generate.mjs";
import { ReplayNode } from "./node.mjs";

const MINUTE_MS = 60_000;

export const SCENES = {
  /** One new node. */
  alone: () => new ReplayNode("alone"),
  /** One node that has discovered two others. */
  nearby: () => new ReplayNode("nearby"),
  /** One node that asks another to join. */
  asking: () => new ReplayNode("asking"),
  /** One node that another asks to join. */
  request: () => new ReplayNode("request"),
  /** Three nodes, of which the first has all agents. */
  uneven: () => new ReplayNode("uneven"),
  /** Three healthy nodes with agents, sessions, auctions, tasks and locks. */
  three() {
    const node = new ReplayNode("three");
    generateHeat(node);
    return node;
  },

  /** Three nodes, of which two are down. */
  minority: () => new ReplayNode("minority"),

  /** A join request, a failed agent, and an agent with an address. */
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

  /** Six nodes and 40 agents: one node is down, one is suspect, and agents fail. */
  trouble() {
    const node = new ReplayNode("trouble");
    const recorded = node.rows("agents");
    growNodes(node, 6);
    generateHeat(node);
    generateAgents(node, 40 - recorded.length);
    const more = node
      .rows("agents")
      .map((agent) => ({ ...agent, id: `${agent.id}b` }))
      .map((agent, index) => ({ ...agent, node: nodeId(3 + (index % 3)) }));
    setAgents(node, [...recorded, ...more]);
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
    const [gate] = node.recorded("guard.get").gates;
    gate.breaker = {
      phase: "open",
      by: nodeId(1),
      elapsed_ms: 2_400,
      retry_ms: 6_000,
    };
    const alert = node.rows("alerts").find(({ rule }) => rule === "node_lost");
    const cleared = {
      ...alert,
      id: "cleared",
      subject: { node: nodeId(4) },
      state: "cleared",
      raised: Date.now() - 90 * MINUTE_MS,
      cleared: Date.now() - 85 * MINUTE_MS,
    };
    const muted = {
      ...alert,
      id: "muted",
      rule: "mailbox",
      subject: { agent: "echo-4" },
      sentence: ["Full mailbox of ", { agent: "echo-4" }],
      muted: { by: nodeId(1), until: Date.now() + 25 * MINUTE_MS },
    };
    const restartAlert = {
      ...alert,
      id: "restarts",
      rule: "restarts",
      subject: { agent: "planner-3" },
      sentence: [{ agent: "planner-3" }, " keeps crashing"],
    };
    // A real node raises further alerts after a while, so only the first is certain.
    node.setRows("alerts", [alert, restartAlert, muted, cleared]);
    node.recorded("setting.list").pending.push({
      id: "pending",
      change: "invites.max_age=2h",
      requested: Date.now() - MINUTE_MS,
      expires: Date.now() + 59 * MINUTE_MS,
    });
    return node;
  },

  /** A day of history: a node was lost, one is drained, views differ, and names were claimed twice. */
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

  load: () => large(50, 1_000),
  many: () => large(12, 10_000),
};

function large(nodes, agents) {
  const node = SCENES.three();
  growNodes(node, nodes);
  generateHeat(node);
  generateAgents(node, agents);
  return node;
}

/** Adds an event that `origin` recorded `minutes` ago. */
function past(node, minutes, origin, fact, sentence) {
  emit(node, fact, { origin, agoMs: minutes * MINUTE_MS, sentence });
}

const agentsOn = (node, index) =>
  node.rows("agents").filter((agent) => agent.node === nodeId(index));

/** Adds a notice, and a problem whose remedy needs a confirmation. */
function addProblems(node) {
  const { problems, cluster } = node.row("status");
  const [problem] = problems;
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
    kind: "one_admin",
    subject: { cluster },
    severity: "notice",
    text: "Only one admin",
    detail:
      "Without it, no computer can join. Give another member the role Admin.",
  };
  node.patch("status", "status", {
    problems: [dataProblem, ...problems, notice],
  });
}

function addStarts(node) {
  const started = (minutes, origin, name) =>
    past(node, minutes, origin, { kind: "agent_started", name });
  const exited = (minutes, origin, name, code, next) => {
    const reason = { kind: "exited", code };
    past(node, minutes, origin, { kind: "agent_exited", name, reason, next });
  };
  for (const { id: name, node: origin } of node.rows("agents")) {
    node.patch("agents", name, { since: Date.now() - 40 * MINUTE_MS });
    past(node, 13.5, origin, {
      kind: "agent_placed",
      name,
      reason: "unplaced",
    });
    started(13.4, origin, name);
  }
  for (const [minutes, duration] of [
    [45, 6],
    [26 * 60, 50],
  ]) {
    started(minutes, nodeId(0), "importer");
    exited(minutes - duration, nodeId(0), "importer", 0, "finished");
  }
  for (const minutes of [11, 9.5]) {
    exited(minutes, nodeId(3), "planner-3", 1, "starting");
    started(minutes - 0.1, nodeId(3), "planner-3");
  }
}

/** The third node was lost eight minutes ago, and its agents failed over. */
function addLoss(node) {
  const lost = nodeId(2);
  past(node, 8, nodeId(0), {
    kind: "member_down",
    node: lost,
    cause: "silent",
  });
  agentsOn(node, 2).forEach(({ id: name }, index) => {
    const to = nodeId([0, 1, 3][index % 3]);
    past(node, 7.9, to, { kind: "agent_placed", name, reason: "node_down" });
    past(node, 7.8, to, { kind: "agent_started", name });
    node.patch("agents", name, {
      node: to,
      since: Date.now() - 7.8 * MINUTE_MS,
    });
  });
  node.patch("nodes", lost, {
    since: Date.now() - 8 * MINUTE_MS,
    seen_by: [{ node: nodeId(4), state: "suspect" }],
  });
  const { link } = node.row("nodes", nodeId(3));
  node.patch("nodes", nodeId(3), {
    link: { ...link, converged: false, silence_ms: 1_340 },
  });
  node.recorded("event.statistics").lags = [1, 2, 3, 4].map((index) => ({
    node: nodeId(index),
    events: index === 2 ? 7 : 0,
  }));
}

/** The second node is cordoned. The fifth is drained, and one of its hand-offs failed. */
function addDrain(node) {
  const [first, second, fifth] = [0, 1, 4].map(nodeId);
  const cordon = { cordoned: true, leaving: false, drain: null };
  past(node, 4, first, { kind: "node_cordoned", node: second, cordoned: true });
  node.patch("nodes", second, { scheduling: cordon });

  const deadline = Date.now() + 7 * MINUTE_MS;
  past(node, 3, first, {
    kind: "drain_requested",
    node: fifth,
    until: deadline,
  });
  const [one, two, stuck] = agentsOn(node, 4).map(({ id }) => id);
  for (const [name, to, minutes] of [
    [one, first, 2.8],
    [two, nodeId(3), 1.8],
  ]) {
    past(node, minutes, fifth, { kind: "agent_handed_over", name, to });
    past(node, minutes - 0.05, to, { kind: "agent_started", name });
    const since = Date.now() - (minutes - 0.05) * MINUTE_MS;
    node.patch("agents", name, { node: to, since });
  }
  node.patch("agents", stuck, { phase: "migrating", moving_to: first });
  const failed = [{ name: stuck, reason: "it gave no state within 10 s" }];
  node.patch("nodes", fifth, {
    scheduling: {
      ...cordon,
      drain: { deadline, remaining: 1, moved: 2, failed },
    },
  });
}

/** An agent and a name were each claimed by two nodes. */
function addClaims(node) {
  past(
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
  past(node, 0.5, nodeId(3), claim, ["studio/printer: claimed first"]);
}
