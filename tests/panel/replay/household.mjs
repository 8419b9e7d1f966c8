// Makes a household of 30 agents, seen from its desktop: one is broken, and one is unprotected.

import { emit, generateHeat, nodeId, setAgents } from "./generate.mjs";
import { drawIcon } from "./icon.mjs";
import { ReplayNode } from "./node.mjs";

export const [DESKTOP, SERVER, PI] = [0, 1, 2].map(nodeId);

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const STRIP_CELLS = 12;

const AGENTS = {
  [SERVER]: `audiobookshelf bookstack calibre freshrss frigate gitea grafana immich jellyfin
    linkding mealie miniflux navidrome nextcloud paperless photoprism postgres prometheus
    radicale syncthing vaultwarden vikunja wallabag wiki`,
  [DESKTOP]: "assistant ollama",
  [PI]: "home-assistant mosquitto pihole zigbee2mqtt",
};
const BROKEN = "paperless";
const UNPROTECTED = "frigate";
const WITHOUT_WEB_PAGE = ["assistant", "mosquitto", "ollama", "postgres"];
const WITHOUT_ICON = [...WITHOUT_WEB_PAGE, "radicale", "linkding"];
const REQUESTS = { immich: 42, jellyfin: 118, nextcloud: 9, pihole: 3 };

export function makeHousehold() {
  const node = new ReplayNode("three");
  generateHeat(node);

  const template = node.row("agents", "site");
  const agents = Object.entries(AGENTS).flatMap(([host, names]) =>
    names.split(/\s+/).map((id) => makeAgent(template, id, host)),
  );
  setAgents(node, agents);
  describeComputers(node);
  describeStatus(node);
  stubAgents(node, agents);
  stubSetup(node);
  addActivity(node);
  return node;
}

function makeAgent(template, id, host) {
  const taken = Date.now() - 9 * HOUR_MS;
  const standby = host === SERVER ? DESKTOP : SERVER;
  const agent = {
    ...template,
    id,
    node: host,
    runtime: { kind: "project", services: {}, external_volumes: [] },
    since: Date.now() - 19 * DAY_MS,
    traffic: { ...template.traffic, requests_per_min: REQUESTS[id] ?? 0 },
    takeover: { node: standby, has_copy: true },
    data: { content: "", nodes: [standby], taken, size: 1e9, pause_us: 900 },
    backup: { name: id, taken, bytes: 1e9, error: null, left_out: [] },
  };

  if (WITHOUT_WEB_PAGE.includes(id))
    Object.assign(agent, { kind: "container", ports: [], traffic: undefined });
  if (id === "assistant")
    Object.assign(agent, { kind: "program", runtime: template.runtime });
  if (id === BROKEN)
    Object.assign(agent, { health: "unhealthy", health_note: "status 502" });
  if (id === UNPROTECTED) {
    const unprotected = [{ kind: "path", name: "/mnt/cameras" }];
    const missing = { takeover: undefined, data: undefined, backup: undefined };
    Object.assign(agent, { unprotected, ...missing });
  }
  return agent;
}

function describeComputers(node) {
  const describe = (id, name, cpus, cpuShare, memoryGib, diskGib, more) =>
    node.patch("nodes", id, {
      name,
      cpus,
      cpu_percent: cpus * cpuShare,
      memory_mib: memoryGib * 1_024,
      used_mib: memoryGib * (300 + 8 * cpuShare),
      disk_mib: diskGib * 1_024,
      disk_used_mib: diskGib * (250 + 9 * cpuShare),
      network_bytes_per_s: 3_000 * cpuShare ** 2,
      temperature_c: 38 + cpuShare / 2,
      ...more,
    });

  describe(DESKTOP, "studio", 16, 6, 32, 2_000);
  describe(SERVER, "attic", 8, 34, 32, 4_000, { managed: true });
  describe(PI, "pi", 4, 11, 4, 58, { arch: "aarch64" });
}

function describeStatus(node) {
  const verdict = {
    node: SERVER,
    text: "If attic fails, 23 of 24 agents continue.",
    is_complete: false,
    drill_warning: "23 stacks move to studio and back, and stop twice.",
  };
  const [crash] = new ReplayNode("failing").row("status").problems;
  const problem = JSON.parse(
    JSON.stringify(crash).replaceAll("planner-3", BROKEN),
  );

  node.patch("nodes", SERVER, { verdict });
  node.patch("status", "status", {
    name: "studio",
    cluster_name: "Home lab",
    headline: "29 of 30 agents are healthy",
    summary: `3 computers are on. Covey takes no snapshots of the folder /mnt/cameras, used by ${UNPROTECTED}.`,
    verdict,
    problems: [
      {
        ...problem,
        text: `${BROKEN} doesn't work`,
        detail: "Port 8000 of the service web answers with status 502.",
        since: Date.now() - HOUR_MS / 3,
        remedies: problem.remedies.slice(0, 2),
      },
    ],
  });
}

function stubAgents(node, agents) {
  node.stub("agent.icon", ({ name }) => {
    if (WITHOUT_ICON.includes(name)) return null;
    const icon = drawIcon(agents.findIndex(({ id }) => id === name));
    return `data:image/png;base64,${icon.toString("base64")}`;
  });

  node.stub("node.what_if", ({ node: host }) =>
    agents
      .filter((agent) => agent.node === host)
      .map(({ id, takeover }) =>
        takeover
          ? { agent: id, to: takeover.node, waiting: [], max_loss_s: 60 }
          : { agent: id, to: null, waiting: ["only attic has /mnt/cameras"] },
      ),
  );

  node.stub("agent.availability", ({ span_s: spanS }) => ({
    from: Date.now() - spanS * 1_000,
    to: Date.now(),
    agents: agents.map((agent) => availabilityOf(agent, spanS * 1_000)),
  }));
}

/** The broken app is down now, one app had an outage, and one was added two days ago. */
function availabilityOf({ id: name, since }, spanMs) {
  const cellMs = spanMs / STRIP_CELLS;
  const totals = (ms, downMs = 0) => ({
    up_ms: ms - downMs,
    down_ms: downMs,
    stopped_ms: 0,
    unknown_ms: 0,
  });

  const strip = Array.from({ length: STRIP_CELLS }, (_, index) => {
    if (name === BROKEN && index === 11) return totals(cellMs, HOUR_MS / 3);
    if (name === "nextcloud" && index === 4) return totals(cellMs, 200_000);
    return totals(name === "mealie" && index < 8 ? 0 : cellMs);
  });
  const [day, week, month] = [1, 7, 19].map((days) => totals(days * DAY_MS));
  return { name, since, day, week, month, strip, outage_count: 0, outages: [] };
}

/** The backup runs, and every computer starts Covey. The other steps of the checklist are open. */
function stubSetup(node) {
  Object.assign(node.replyTo("backup.status"), {
    repository: "sftp:nas:/backup",
    is_healthy: true,
    last_complete: Date.now() - 9 * HOUR_MS,
    next_run: Date.now() + 15 * HOUR_MS,
  });
  node.stub("node.autostart", [
    { node: DESKTOP, state: "login" },
    { node: SERVER, state: "boot" },
    { node: PI, state: "boot" },
  ]);

  const usage = { running: 1, containers: 1, cpu_percent: 0.2 };
  const groups = [
    { name: "minecraft", is_stack: true, memory_bytes: 2e9, ...usage },
    { name: "portainer", is_stack: false, memory_bytes: 4e7, ...usage },
  ];
  const file = "/srv/minecraft/compose.yaml";
  node.stub("metrics.containers", [{ node: SERVER, groups, omitted: 0 }]);
  node.stub("stack.list", {
    stacks: [
      { name: "minecraft", node: SERVER, file, containers: 1, running: 1 },
    ],
    error: null,
  });
}

function addActivity(node) {
  const [session] = node.replyTo("session.list");
  const [auction] = node.replyTo("auction.list");
  node.stub("session.list", [{ ...session, subject: "Upgrade Nextcloud?" }]);
  node.stub("auction.list", [{ ...auction, lot: "studio's GPU tonight" }]);

  node.setRows("events", []);
  for (const [hours, name, ...rest] of [
    [50, "mealie", " started on ", { node: SERVER }],
    [7, "immich", " started on ", { node: SERVER }],
  ]) {
    const sentence = [{ agent: name }, ...rest];
    emit(
      node,
      { kind: "agent_started", name },
      { origin: SERVER, agoMs: hours * HOUR_MS, sentence },
    );
  }

  const [{ rule, subject, text }] = node.row("status").problems;
  emit(
    node,
    {
      kind: "problem_opened",
      rule,
      subject,
      severity: "critical",
      text,
      episode: 1,
    },
    { origin: SERVER, agoMs: HOUR_MS / 3, sentence: [text] },
  );
}
