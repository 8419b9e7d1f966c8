// Runs a real cluster of `covey node` processes, which discover each other on loopback.

import { spawn } from "node:child_process";
import { on, once } from "node:events";
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import WebSocket from "ws";

import { until } from "./webdriver.mjs";

const ROOT = new URL("../../../", import.meta.url).pathname;
const TARGET = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? "target");
export const BINARY = process.env.COVEY_BIN ?? join(TARGET, "debug/covey");

/** This timeout for the start or discovery of a node leaves room for a busy machine. */
const START_TIMEOUT_MS = 30_000;
/** A failed test shows this many lines of each log. */
const LOG_LINES = 40;

/**
 * Returns fractional milliseconds since 1970, comparable with the clock of a page on this machine.
 */
export function readClock() {
  return performance.timeOrigin + performance.now();
}

/** Runs nodes that share a runtime folder, so that they discover only each other. */
export class Cluster {
  #home = mkdtempSync(join(tmpdir(), "covey-panel-"));
  #nodes = [];
  #env;

  /** Adds `env` to the environment of each node. */
  constructor(env = {}) {
    this.#env = env;
    mkdirSync(this.runtime, { mode: 0o700 });
  }

  /** Returns the folder that holds the data folders of the nodes. */
  get home() {
    return this.#home;
  }

  /** Returns the nodes in the order of their first start. */
  get nodes() {
    return this.#nodes;
  }

  get runtime() {
    return join(this.#home, "run");
  }

  /** Starts a node with additional arguments. */
  async start(name, ...extraArgs) {
    const env = { ...this.#env, XDG_RUNTIME_DIR: this.runtime };
    const node = new RealNode(name, join(this.#home, name), env, extraArgs);
    this.#nodes.push(node);
    await node.start();
    return node;
  }

  /** Returns the end of each node's log, for a failed test. */
  logs() {
    return this.#nodes
      .map((node) => `--- ${node.name}\n${node.log(LOG_LINES)}`)
      .join("\n");
  }

  async end() {
    await Promise.all(this.#nodes.map((node) => node.kill()));
    // Agents end a moment after their node, and may still write.
    rmSync(this.#home, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Runs a node as a process with a separate data folder. */
class RealNode {
  #env;
  #extraArgs;
  #child;
  #sockets = [];

  constructor(name, folder, env, extraArgs) {
    this.name = name;
    this.folder = folder;
    this.#env = env;
    this.#extraArgs = extraArgs;
    mkdirSync(folder, { mode: 0o700 });
  }

  get #logPath() {
    return `${this.folder}.log`;
  }

  #run(args, stdio) {
    const env = { ...process.env, ...this.#env };
    return spawn(BINARY, ["--data", this.folder, ...args], { env, stdio });
  }

  /** Starts the process, and waits for its control endpoint. */
  async start() {
    const log = openSync(this.#logPath, "a");
    const args = ["--no-mdns", "--listen", "127.0.0.1"];
    const ports = [
      "--lobby-port",
      "0",
      "--fabric-port",
      "0",
      "--control-port",
      "0",
    ];
    const stdio = ["ignore", log, log];
    this.#child = this.#run(
      ["node", "--name", this.name, ...args, ...ports, ...this.#extraArgs],
      stdio,
    );
    closeSync(log);
    const { pid } = this.#child;
    const isOpen = async () => {
      // A process that was killed leaves its address behind.
      if (this.#endpoint().pid !== pid) return false;
      const { id } = (await this.call("node.list")).find((node) => node.this);
      this.id = id;
      return true;
    };
    await until(`${this.name} opens its endpoint`, isOpen, START_TIMEOUT_MS);
  }

  #endpoint() {
    return JSON.parse(readFileSync(join(this.folder, "control.json"), "utf8"));
  }

  /** Returns the address of the panel, with the token. */
  get panel() {
    const { url, token } = this.#endpoint();
    return `${url}/#token=${token}`;
  }

  log(lines) {
    return readFileSync(this.#logPath, "utf8")
      .split("\n")
      .slice(-lines)
      .join("\n");
  }

  /** Executes a command through the control endpoint. */
  async call(command, args = {}) {
    const { url, token } = this.#endpoint();
    const response = await fetch(`${url}/api/command/${command}`, {
      method: "POST",
      headers: {
        authorization: `Bearer ${token}`,
        "content-type": "application/json",
      },
      body: JSON.stringify(args),
    });
    const reply = await response.json();
    if (!response.ok) throw new Error(`${command}: ${JSON.stringify(reply)}`);
    return reply;
  }

  /** Runs the command line against this node, and returns its output. */
  async covey(...args) {
    const child = this.#run(args, ["ignore", "pipe", "pipe"]);
    let [output, errors] = ["", ""];
    child.stdout.on("data", (text) => (output += text));
    child.stderr.on("data", (text) => (errors += text));
    const [code] = await once(child, "close");
    if (code !== 0) {
      const error = new Error(`covey ${args.join(" ")}: ${code}: ${errors}`);
      throw Object.assign(error, { output });
    }
    return output;
  }

  /**
   * Subscribes to the events. The returned function waits for the first new event that `matches`,
   * and returns it with the time of its push.
   */
  async watchEvents() {
    const socket = this.#connect();
    const pushes = [];
    socket.on("message", (data) => {
      const pushedAt = readClock();
      // The snapshot holds only earlier events.
      for (const { kind, rows } of JSON.parse(String(data)))
        if (kind === "patch")
          pushes.push(...rows.map((event) => ({ event, pushedAt })));
    });
    await once(socket, "open");
    socket.send(
      JSON.stringify({ subscribe: { id: 1, topic: "events", params: {} } }),
    );
    await once(socket, "message");
    return (description, matches) =>
      until(
        description,
        () => pushes.find(({ event }) => matches(event)),
        START_TIMEOUT_MS,
      );
  }

  /** Returns the rows of a topic's snapshot. */
  async snapshot(topic, params = {}) {
    const socket = this.#connect();
    await once(socket, "open");
    socket.send(JSON.stringify({ subscribe: { id: 1, topic, params } }));
    for await (const [data] of on(socket, "message")) {
      const [frame] = JSON.parse(String(data));
      if (frame === undefined) continue;
      socket.close();
      if (frame.error) throw new Error(`${topic}: ${frame.error.why}`);
      return frame.rows;
    }
  }

  #connect() {
    const { url, token } = this.#endpoint();
    const address = `${url.replace("http", "ws")}/api/subscribe`;
    const socket = new WebSocket(address, ["covey", token]);
    this.#sockets.push(socket);
    return socket;
  }

  /** Ends the process as a power cut would. */
  async kill() {
    for (const socket of this.#sockets) socket.terminate();
    if (this.#child.exitCode !== null || this.#child.signalCode !== null)
      return;
    this.#child.kill("SIGKILL");
    await once(this.#child, "exit");
  }
}
