// Generates large clusters and long histories from the rows of a recording.

const NAMES = [
  "amber-otter",
  "brisk-heron",
  "calm-lynx",
  "dusty-wren",
  "early-finch",
  "fern-badger",
  "grey-plover",
  "hazel-stoat",
  "ivory-tern",
  "jade-newt",
];
const BUILTINS = ["echo", "counter", "ticker"];
const HOUR_MS = 3_600_000;

/** Returns the id of a node by its index. Recordings use the same ids. */
export const nodeId = (index) =>
  (0xa1 + index).toString(16).padStart(4, "0").repeat(16);

/** Adds healthy nodes until the cluster has `count`. */
export function growNodes(node, count) {
  const recordedNodes = node.rows("nodes");
  const generate = (index) => {
    const round = Math.floor(index / NAMES.length);
    const name = NAMES[index % NAMES.length];
    return {
      ...recordedNodes[1],
      id: nodeId(index),
      name: round === 0 ? name : `${name}-${round + 1}`,
      cpus: [8, 10, 4][index % 3],
      cpu_percent: 60 + ((index * 37) % 300),
      addresses: [`/ip4/192.0.2.${20 + index}/tcp/4701`],
    };
  };
  const nodes = Array.from({ length: count }, (_, index) => ({
    ...(recordedNodes[index] ?? generate(index)),
    since: Date.now() - HOUR_MS,
    started: Date.now() - HOUR_MS,
  }));
  const aliveCount = nodes.filter(({ state }) => state === "alive").length;
  node.setRows("nodes", nodes);
  node.patch("status", "status", {
    nodes_known: count,
    nodes_alive: aliveCount,
    converged: aliveCount,
  });
  const newNodes = nodes.slice(recordedNodes.length);
  const { members } = node.replyTo("coordination.get").group;
  const { rows: heatRows } = node.replyTo("metrics.heat");
  const { computers } = node.replyTo("metrics.load");
  for (const { id, name } of newNodes) {
    computers.push({ ...structuredClone(computers[0]), node: id, name });
    members.push({ node: id, role: "learner", reachable: true, lag: 0 });
    heatRows.push({ ...heatRows[0], node: id, name });
  }
  // Each node has a link to every other node.
  const reports = node.replyTo("node.links");
  const link = reports[0].links.find(({ state }) => state === "alive");
  reports.push(...newNodes.map(({ id }) => ({ node: id, links: [] })));
  for (const report of reports) {
    const knownIds = [report.node, ...report.links.map((link) => link.node)];
    const peers = nodes.filter(({ id }) => !knownIds.includes(id));
    report.links.push(
      ...peers.map(({ id, state }) => ({ ...link, node: id, state })),
    );
  }
}

/** Drops the copied history of computers that are off, which a recording may or may not have. */
export function dropHistoryCopies(node) {
  const none = { copy_until: null, series: [], disks: [], workloads: [] };
  for (const computer of node.replyTo("metrics.load").computers)
    if (!computer.answered) Object.assign(computer, none);
}

/**
 * Gives the first computer the stack `immich`, ever smaller containers up to `count`, and a stopped
 * one. Returns that computer.
 */
export function generateContainers(node, count) {
  const { computers, steps } = node.replyTo("metrics.load");
  const [computer] = computers;
  const running = Array.from({ length: count }, (_, index) => ({
    name: index === 0 ? "immich" : `app-${index}`,
    is_stack: index === 0,
    containers: index === 0 ? 3 : 1,
    running: index === 0 ? 3 : 1,
    cpu_percent: 2 / (index + 1) ** 2,
    memory_bytes: (800 * 2 ** 20) / (index + 1) ** 2,
  }));
  const stopped = {
    ...{ name: "old-blog", is_stack: false, containers: 1, running: 0 },
    ...{ cpu_percent: null, memory_bytes: null },
  };

  computer.workloads = running.map(
    ({ name, is_stack, cpu_percent, memory_bytes }, index) => ({
      kind: is_stack ? "stack" : "container",
      ...{ name, cpu_percent, memory_bytes },
      cpu: Array.from(
        { length: steps },
        (_, step) => cpu_percent * (1 + Math.sin(index + step / 5) / 2),
      ),
      memory: Array(steps).fill(memory_bytes),
    }),
  );
  node.stub("metrics.containers", [
    { node: computer.node, groups: [...running, stopped], omitted: 7 },
  ]);
  return computer;
}

/** Fills the trends and charts with a quarter of an hour of load. A recording has only some seconds. */
export function generateHeat(node) {
  node.replyTo("metrics.heat").rows.forEach((row, index) => {
    if (!row.answered) return;
    row.values = row.values.map((_, step) =>
      Math.round(45 + 40 * Math.sin(index + step / 20)),
    );
  });
  node.replyTo("metrics.load").computers.forEach(({ series }, index) => {
    for (const line of series) {
      const level =
        line.metric === "cpu"
          ? 45
          : line.mean.findLast((value) => value !== null);
      const swing = line.metric === "cpu" ? 0.9 : 0.05;
      line.mean = line.mean.map(
        (_, step) => level * (1 + swing * Math.sin(index + step / 20)),
      );
      line.max = line.mean;
    }
  });
}

/** Replaces the agents by `count` running agents, spread evenly. Every fourth is a program. */
export function generateAgents(node, count) {
  const nodes = node.rows("nodes");
  const builtin = node.row("agents", "echo-0");
  const program = node.row("agents", "planner-7");
  const agents = Array.from({ length: count }, (_, index) => {
    const agent = BUILTINS[index % BUILTINS.length];
    const runtime = { kind: "builtin", agent };
    return {
      ...(index % 4 === 3
        ? { ...program, id: `planner-${index}` }
        : { ...builtin, id: `${agent}-${index}`, runtime }),
      node: nodes[index % nodes.length].id,
      takeover: { node: nodes[(index + 1) % nodes.length].id },
    };
  });
  setAgents(node, agents);
}

/** Replaces the agents, and updates their counts in the status and in the nodes. */
export function setAgents(node, agents) {
  const withAgentCount = (row) => ({
    ...row,
    agents: agents.filter((agent) => agent.node === row.id).length,
  });
  node.setRows("agents", agents);
  node.setRows("nodes", node.rows("nodes").map(withAgentCount));
  node.patch("status", "status", {
    agents_known: agents.length,
    agents_running: agents.filter(({ phase }) => phase === "running").length,
  });
}

/**
 * Adds an event that happened `agoMs` ago. Its sentence is a placeholder unless the test gives one:
 * only a real node words events.
 */
export function emit(node, payload, options = {}) {
  const { origin = nodeId(0), agoMs = 0 } = options;
  const subject =
    payload.name === undefined ? [] : [" ", { agent: payload.name }];
  const { sentence = [payload.kind.replaceAll("_", " "), ...subject] } =
    options;
  const events = node.rows("events");
  const seq = Math.max(0, ...events.map((event) => event.seq)) + 1;
  const stamp = { wall: Date.now() - agoMs, counter: seq, node: origin };
  const id = `${origin}/${seq}`;
  const event = { id, origin, seq, stamp, actor: null, payload, sentence };
  node.setRows(
    "events",
    [...events, event].sort((a, b) => a.stamp.wall - b.stamp.wall),
  );
}

/** Advances one second under load: the metrics of every node and every agent change. */
export function tick(node) {
  const vary = (value, range, max) =>
    Math.max(
      0,
      Math.min(max, Math.round(value + (Math.random() - 0.5) * range)),
    );
  const update = (topic, fields) =>
    node.setRows(
      topic,
      node.rows(topic).map((row) => ({ ...row, ...fields(row) })),
    );
  update("nodes", (row) => ({
    cpu_percent: vary(row.cpu_percent, 40, row.cpus * 100),
    used_mib: vary(row.used_mib, 200, row.memory_mib),
    messages_per_s: vary(row.messages_per_s || 40, 20, 400),
    link: row.link && {
      ...row.link,
      rtt_us: vary(row.link.rtt_us, 60, 5_000),
      silence_ms: vary(40, 60, 200),
    },
  }));
  update("agents", (row) => ({ restarts: row.restarts + 1 }));
  const rates = node.rows("nodes").map((row) => row.messages_per_s);
  node.patch("status", "status", {
    messages_per_s: rates.reduce((sum, rate) => sum + rate, 0),
  });
}
