// Measures for `cargo xtask bench`: `node measure.mjs load | screen | window` prints one JSON object
// a line, `{"name", "samples"}`.
//
// The benchmark runs this script, and computes its figures from the samples.

import { setTimeout as pause } from "node:timers/promises";

import { launch, open } from "./support/browser.mjs";
import { Cluster } from "./support/cluster.mjs";
import { Desktop } from "./support/desktop.mjs";
import { Display } from "./support/display.mjs";
import { go } from "./support/harness.mjs";
import { framesPerSecond, underLoad } from "./support/load.mjs";
import { PROGRAM } from "./support/program.mjs";
import { watch } from "./support/screen.mjs";
import { until } from "./support/webdriver.mjs";
import { tick } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { serve } from "./replay/server.mjs";

/** Measured runs, after one warm-up run. */
const RUNS = 5;
/** Seconds under load, for each of the two pages. */
const LOAD_SECONDS = 60;
/** Expected size of the map, and the viewport that yields it. */
const MAP = "800×480";
const MAP_VIEWPORT = { width: 886, height: 800 };
/** Number of agents that are started and crashed. */
const AGENTS = 30;
/** Number of node losses. */
const LOSSES = 5;
/** Timeout, with room for a busy machine. */
const TIMEOUT_MS = 30_000;
/** Time after which a started app counts as idle. */
const REST_MS = 60_000;

const MEASURES = { load, screen, window };

function report(name, samples) {
  console.log(JSON.stringify({ name, samples }));
}

/** Measures the panel with 50 generated nodes and 1,000 agents, all of which change each second. */
async function load() {
  const node = SCENES.load();
  const server = await serve(node);
  const browser = await launch();
  const { page } = await open(browser, server.url);
  await page.setViewportSize(MAP_VIEWPORT);
  await go(page, "#/computers?view=map");
  await isMapOf(page, MAP);
  const map = await underLoad(page, node, LOAD_SECONDS);
  const frames = [];
  for (let run = 0; run < RUNS; run += 1) {
    const ticking = setInterval(() => tick(node), 1_000);
    frames.push(await framesPerSecond(page));
    clearInterval(ticking);
  }
  await go(page, "#/agents");
  const agents = await underLoad(page, node, LOAD_SECONDS);
  report("tick_p95", agents.script);
  report("long_tasks", [map.tasks.length, agents.tasks.length]);
  report("map_fps", frames);
  await browser.close();
  await server.close();
}

async function isMapOf(page, size) {
  const drawn = () =>
    page
      .locator(".map canvas")
      .evaluate((map) => `${map.clientWidth}×${map.clientHeight}`);
  await until(`a map of ${size}`, async () => (await drawn()) === size);
}

/** Measures the delay from an event on one of three real nodes to its pixels in the panel. */
async function screen() {
  const cluster = new Cluster({ COVEY_JOIN_KEY: "key-of-the-bench" });
  const browser = await launch();
  try {
    const studio = await cluster.start("studio");
    const kitchen = await cluster.start("kitchen");
    const nodes = [studio, kitchen, await cluster.start("attic")];
    await together(studio, nodes.length);
    const { page } = await open(browser, studio.panel);
    const panel = new Panel(page, studio, await studio.watchEvents());
    // A join key admits only workers, so the founder sends the commands.
    const founder = await find(nodes, async (node) => {
      const { role } = await node.call("status.get");
      return role === "admin";
    });
    await go(page, "#/agents");
    for (let number = 0; number < AGENTS; number += 1)
      await panel.watchInstance(founder, `agent-${number}`);
    await go(page, "#/computers");
    for (let loss = 0; loss < LOSSES; loss += 1) {
      await panel.watchLoss(kitchen);
      await together(studio, nodes.length);
    }
    report("event_to_screen_p95", panel.delays);
  } finally {
    await browser.close();
    await cluster.end();
  }
}

async function together(node, size) {
  await until(
    `${size} nodes agree`,
    async () => {
      const { nodes_alive, converged } = await node.call("status.get");
      return nodes_alive === size && converged === size;
    },
    TIMEOUT_MS,
  );
}

async function find(nodes, fits) {
  for (const node of nodes) if (await fits(node)) return node;
  throw new Error("no node fits");
}

/** The panel of one node, with the events of that node. */
class Panel {
  /** Delays from the stamp of an event to its pixels. */
  delays = [];
  #counted = new Set();
  #page;
  #node;
  #events;

  constructor(page, node, events) {
    this.#page = page;
    this.#node = node;
    this.#events = events;
  }

  /**
   * Runs `act`, and records the delay from this node's stamp of the event `kind` about `subject` to
   * the matching row on screen.
   */
  async #shows({ kind, subject }, { pattern, gone }, act) {
    const shown = await watch(this.#page, "[role=row]", pattern, { gone });
    await act();
    const at = await shown();
    const { event } = await this.#events(
      `${kind} of ${subject}`,
      (event) =>
        event.origin === this.#node.id &&
        event.fact.kind === kind &&
        (event.fact.name ?? event.fact.node) === subject &&
        !this.#counted.has(event),
    );
    this.#counted.add(event);
    this.delays.push(at - event.stamp.wall);
  }

  /** Starts a program on the panel's node, and kills it. */
  async watchInstance(founder, name) {
    const command = ["python3", "-c", PROGRAM];
    const spec = {
      name,
      runtime: { kind: "program", stdio: "json_rpc", command },
      restart: { policy: "temporary" },
    };
    const args = { spec, pin: this.#node.id };
    await this.#shows(
      { kind: "agent_started", subject: name },
      { pattern: new RegExp(`${name}\\b.*Running`) },
      () => founder.call("agent.start", args),
    );
    await this.#shows(
      { kind: "agent_exited", subject: name },
      { pattern: new RegExp(`${name}\\b.*Running`), gone: true },
      () =>
        founder
          .call("agent.call", { name, method: "fall", params: null })
          .catch(() => {}),
    );
    await founder.call("agent.remove", { name });
  }

  /** Kills a node, and starts it again. */
  async watchLoss(node) {
    await this.#shows(
      { kind: "member_down", subject: node.id },
      { pattern: new RegExp(`${node.name}.*Unreachable`) },
      () => node.kill(),
    );
    await node.start();
  }
}

/** Measures the desktop app on its own display: time to the first frame, and idle memory. */
async function window() {
  const frames = [];
  const memory = [];
  for (let run = 0; run <= RUNS; run += 1) {
    const display = await Display.open();
    const desktop = await Desktop.make();
    const begun = performance.now();
    desktop.launch({ DISPLAY: display.name, WAYLAND_DISPLAY: "" });
    const painted = await display.painted(TIMEOUT_MS);
    if (run > 0) {
      frames.push(painted - begun);
      await pause(begun + REST_MS - performance.now());
      memory.push(desktop.proportionalMib());
    }
    await desktop.end();
    await display.close();
  }
  report("first_frame", frames);
  report("idle_pss_app", memory);
}

const measure = MEASURES[process.argv[2]];
if (measure === undefined) {
  console.error(`node measure.mjs ${Object.keys(MEASURES).join(" | ")}`);
  process.exit(2);
}
await measure();
