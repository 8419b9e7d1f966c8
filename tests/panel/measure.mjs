// `node measure.mjs load | screen | window` takes samples for `cargo xtask bench`, and prints one
// object `{"name", "samples"}` on each line. The benchmark computes its figures from the samples.

import { setTimeout as pause } from "node:timers/promises";

import { launch, open } from "./support/browser.mjs";
import { Cluster } from "./support/cluster.mjs";
import { Desktop } from "./support/desktop.mjs";
import { Display } from "./support/display.mjs";
import { go } from "./support/harness.mjs";
import {
  measureFrameRate,
  measureUnderLoad,
  setHidden,
} from "./support/load.mjs";
import { PROGRAM } from "./support/program.mjs";
import { watchScreen } from "./support/screen.mjs";
import { join } from "./support/seed.mjs";
import { until } from "./support/webdriver.mjs";
import { tick } from "./replay/generate.mjs";
import { SCENES } from "./replay/scenes.mjs";
import { serve } from "./replay/server.mjs";

/** Matches the text of a numbered agent's row, in which no space separates the cells. */
const matchRow = (name, state) => new RegExp(`${name}(?!\\d).*${state}`);

/** This many runs are measured, after one warm-up run. */
const RUNS = 5;
/** Home and the page Agents are under load for this many seconds each. */
const LOAD_SECONDS = 60;
/** The hidden window and the page Activity are under load for this many seconds each. */
const SHORT_LOAD_SECONDS = 20;
/** Number of agents that are started and crashed. */
const AGENTS = 30;
/** Number of node losses. */
const LOSSES = 5;
/** This timeout leaves room for a busy machine. */
const TIMEOUT_MS = 30_000;
/** Time after which a started app counts as idle. */
const IDLE_AFTER_MS = 60_000;

const MEASURES = {
  load: measureLoad,
  screen: measureScreen,
  window: measureWindow,
};

function report(name, samples) {
  console.log(JSON.stringify({ name, samples }));
}

/** Measures the panel with 50 generated nodes and 1,000 agents, all of which change each second. */
async function measureLoad() {
  const node = SCENES.load();
  const server = await serve(node);
  const browser = await launch();
  const { page } = await open(browser, server.url);
  const home = await measureUnderLoad(page, node, LOAD_SECONDS);
  const frames = [];
  for (let run = 0; run < RUNS; run += 1) {
    const timer = setInterval(() => tick(node), 1_000);
    frames.push(await measureFrameRate(page));
    clearInterval(timer);
  }
  await setHidden(page, true);
  const hidden = await measureUnderLoad(page, node, SHORT_LOAD_SECONDS);
  await setHidden(page, false);
  await go(page, "#/agents");
  const agents = await measureUnderLoad(page, node, LOAD_SECONDS);
  await go(page, "#/activity");
  const activity = await measureUnderLoad(page, node, SHORT_LOAD_SECONDS);
  report("tick_p95", [...home.script, ...agents.script]);
  report("hidden_tick_p95", hidden.script);
  report(
    "long_tasks",
    [home, agents, activity].map(({ tasks }) => tasks.length),
  );
  report("map_fps", frames);
  await browser.close();
  await server.close();
}

/** Measures the delay from an event on one of three real nodes to its pixels in the panel. */
async function measureScreen() {
  const cluster = new Cluster();
  const browser = await launch();
  try {
    const studio = await cluster.start("studio");
    const kitchen = await cluster.start("kitchen");
    const attic = await cluster.start("attic");
    const nodes = [studio, kitchen, attic];
    await join(studio, kitchen, "admin");
    await join(studio, attic);
    await waitForMembers(studio, nodes.length);
    const { page } = await open(browser, studio.panel);
    const panel = new Panel(page, studio, await studio.watchEvents());
    await go(page, "#/agents");
    for (let number = 0; number < AGENTS; number += 1)
      await panel.watchInstance(studio, `agent-${number}`);
    await go(page, "#/computers");
    for (let loss = 0; loss < LOSSES; loss += 1) {
      await panel.watchLoss(kitchen);
      await waitForMembers(studio, nodes.length);
    }
    report("event_to_screen_p95", panel.delays);
  } finally {
    await browser.close();
    await cluster.end();
  }
}

async function waitForMembers(node, size) {
  await until(
    `${size} nodes agree`,
    async () => {
      const { nodes_alive, converged } = await node.call("status.get");
      return nodes_alive === size && converged === size;
    },
    TIMEOUT_MS,
  );
}

/** Times the panel of one node against the events of that node. */
class Panel {
  /** Delays from the stamp of an event to its pixels. */
  delays = [];
  #seenEvents = new Set();
  #page;
  #node;
  #waitForEvent;

  constructor(page, node, events) {
    this.#page = page;
    this.#node = node;
    this.#waitForEvent = events;
  }

  /**
   * Runs `act`, and records the delay from this node's stamp of the event `kind` about `subject` to
   * the matching row on screen.
   */
  async #timeEvent({ kind, subject }, { pattern, gone }, act) {
    const waitForScreen = await watchScreen(this.#page, "[role=row]", pattern, {
      gone,
    });
    await act();
    const shownAt = await waitForScreen();
    const { event } = await this.#waitForEvent(
      `${kind} of ${subject}`,
      (event) =>
        event.origin === this.#node.id &&
        event.payload.kind === kind &&
        (event.payload.name ?? event.payload.node) === subject &&
        !this.#seenEvents.has(event),
    );
    this.#seenEvents.add(event);
    this.delays.push(shownAt - event.stamp.wall);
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
    await this.#timeEvent(
      { kind: "agent_started", subject: name },
      { pattern: matchRow(name, "Running") },
      () => founder.call("agent.start", args),
    );
    await this.#timeEvent(
      { kind: "agent_exited", subject: name },
      { pattern: matchRow(name, "Running"), gone: true },
      () =>
        founder
          .call("agent.call", { name, method: "fall", params: null })
          .catch(() => {}),
    );
    await founder.call("agent.remove", { name });
  }

  /** Kills a node, and starts it again. */
  async watchLoss(node) {
    await this.#timeEvent(
      { kind: "member_down", subject: node.id },
      { pattern: new RegExp(`${node.name}.*Unreachable`) },
      () => node.kill(),
    );
    await node.start();
  }
}

/** Measures the desktop app on its own display: time to the first frame, and idle memory. */
async function measureWindow() {
  const frames = [];
  const memory = [];
  for (let run = 0; run <= RUNS; run += 1) {
    const display = await Display.open();
    const desktop = await Desktop.make();
    const startedAt = performance.now();
    desktop.launch({ DISPLAY: display.name, WAYLAND_DISPLAY: "" });
    const paintedAt = await display.waitForPaint(TIMEOUT_MS);
    if (run > 0) {
      frames.push(paintedAt - startedAt);
      await pause(startedAt + IDLE_AFTER_MS - performance.now());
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
