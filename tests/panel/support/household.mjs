// Starts the programs of a household on real nodes, and uses them, for the pictures of the README.

import { readFileSync } from "node:fs";
import { get } from "node:http";

import { pythonRuntime, TIMEOUT_MS } from "./seed.mjs";
import { until } from "./webdriver.mjs";

const MCP_SERVER = new URL(
  "../../../examples/agents/mcp/server.py",
  import.meta.url,
);
/** Pauses between two requests to each web service, in milliseconds. */
const VISITS = { photos: 420, wiki: 1_500, calendar: 5_000, recipes: 9_000 };

const shell = (line) => ({ kind: "program", command: ["sh", "-c", line] });
const site = {
  runtime: shell(
    'cd "${COVEY_DATA:-.}"; date > index.html; exec python3 -m http.server -b 127.0.0.1 "$PORT"',
  ),
  ports: [{ name: "web", protocol: "http" }],
  limits: { start_ms: TIMEOUT_MS },
};
const diary = shell('while date >> "$COVEY_DATA/log"; do sleep 20; done');

const AGENTS = {
  studio: {
    photos: { ...site, data: {} },
    dice: { runtime: pythonRuntime(readFileSync(MCP_SERVER), "mcp") },
  },
  attic: {
    calendar: { ...site, data: {} },
    recipes: site,
    diary: { runtime: diary, data: {} },
  },
  // An agent with data would wait for half a minute before it moves.
  laptop: { wiki: site },
};

/** Starts the agents on `nodes`, which are given by name, and waits until all are healthy. */
export async function startHousehold(nodes) {
  const { studio } = nodes;
  for (const [host, specs] of Object.entries(AGENTS))
    for (const [name, spec] of Object.entries(specs))
      await studio.call("agent.start", {
        spec: { name, ...spec },
        pin: nodes[host].id,
      });
  const isHealthy = async () =>
    (await studio.call("agent.list")).every(
      ({ health }) => health === "healthy",
    );
  await until("the household runs", isHealthy, TIMEOUT_MS);
}

/** Adds two schedules with some runs, and a batch of jobs that outlasts the pictures. */
export async function startJobs(node) {
  for (const [name, cron] of [
    ["backup", "0 2 * * *"],
    ["scans", "* * * * *"],
  ]) {
    await node.covey("schedule", "add", name, cron, "--", "sync");
    await node.covey("schedule", "run", name);
  }
  const frames = Array.from({ length: 250 }, (_, i) => String(i + 1));
  const render = "head -c 20M /dev/urandom | gzip | wc -c; sleep 6 # {}";
  // The command line ends with its node.
  node
    .covey("map", "--name", "film", "--", "sh", "-c", render, ":::", ...frames)
    .catch(() => {});
}

/** Visits the web services through the gateway of `node`. Returns a function that stops the visits. */
export function sendTraffic(node) {
  const { hostname, port } = new URL(node.panel);
  const timers = Object.entries(VISITS).map(([name, pauseMs]) =>
    setInterval(() => {
      const headers = { host: `${name}.localhost:${port}` };
      // A request may fail while its service moves.
      get({ hostname, port, headers }, (response) => response.resume()).on(
        "error",
        () => {},
      );
    }, pauseMs),
  );
  return () => timers.forEach(clearInterval);
}
