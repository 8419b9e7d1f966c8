// Provides a desktop session for one test: a private home, the app, and the services around it.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import { App, until } from "./webdriver.mjs";

const BINARY = resolve(
  process.env.COVEY_DESKTOP ?? "target/debug/covey-desktop",
);
const resolveSibling = (name) => fileURLToPath(new URL(name, import.meta.url));
/** Only the Python of the system sees the packages of the system. */
const PYTHON = "/usr/bin/python3";

/** Settings that keep the node on loopback, without discovery. */
const SETTINGS = `name = "wren"\nmdns = false\nsame_machine = false\nlisten = ["127.0.0.1"]\n`;

/** Runs the app to its end. */
export async function runApp(args, env) {
  const child = spawn(BINARY, args, {
    env: { ...process.env, ...env },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let stderr = "";
  child.stderr.on("data", (text) => (stderr += text));
  const [code] = await once(child, "close");
  return { code, stderr };
}

export class Desktop {
  #home = mkdtempSync(join(tmpdir(), "covey-window-"));
  #profile = `test-${process.pid}`;
  #apps = [];
  #children = [];

  static async make() {
    const desktop = new Desktop();
    for (const folder of ["data", "config", "cache", "run"]) {
      mkdirSync(join(desktop.#home, folder), { mode: 0o700 });
    }
    desktop.writeSettings(SETTINGS);
    return desktop;
  }

  get #folder() {
    return join(this.#home, "data/covey", this.#profile);
  }

  get #env() {
    return {
      XDG_DATA_HOME: join(this.#home, "data"),
      XDG_CONFIG_HOME: join(this.#home, "config"),
      XDG_CACHE_HOME: join(this.#home, "cache"),
      XDG_RUNTIME_DIR: join(this.#home, "run"),
      GDK_BACKEND: "x11",
    };
  }

  get #args() {
    return ["--profile", this.#profile];
  }

  writeSettings(text) {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(this.#folder, "covey.toml"), text);
  }

  /** Writes the app's preferences for this device. */
  writePreferences(preferences) {
    const name = `org.covey.desktop.profile-${this.#profile}`;
    const folder = join(this.#env.XDG_CONFIG_HOME, name);
    mkdirSync(folder, { recursive: true });
    const text = JSON.stringify(preferences);
    writeFileSync(join(folder, "preferences.json"), text);
  }

  /** Returns `true` if the desktop starts the app at login. */
  startsAtLogin() {
    const name = `org.covey.desktop.profile-${this.#profile}.desktop`;
    return existsSync(join(this.#env.XDG_CONFIG_HOME, "autostart", name));
  }

  /** Opens the app and waits for its panel. */
  async open(env = {}) {
    const app = await this.openAnother(env);
    await until("the node answers", () => this.call("status.get"));
    await app.switchToWindow("");
    return app;
  }

  /** Starts the app without a driver, as a user does. */
  launch(env = {}) {
    const child = spawn(BINARY, this.#args, {
      env: { ...process.env, ...this.#env, ...env },
      stdio: ["ignore", "ignore", "inherit"],
    });
    this.#children.push(child);
  }

  /** Opens the app without waiting for a panel. */
  async openAnother(env) {
    const app = await App.open(BINARY, this.#args, { ...this.#env, ...env });
    this.#apps.push(app);
    return app;
  }

  /** Starts the app a second time and waits for the end of that process. */
  startAgain(...args) {
    return runApp([...this.#args, ...args], this.#env);
  }

  /** Starts the app without a window, and returns the address that it prints. */
  async openHeadless() {
    const child = spawn(BINARY, [...this.#args, "--headless"], {
      env: { ...process.env, ...this.#env, DISPLAY: "", WAYLAND_DISPLAY: "" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#children.push(child);
    let text = "";
    child.stdout.on("data", (part) => (text += part));
    return until("the address", () => /^panel: (\S+)\n/m.exec(text)?.[1]);
  }

  /** Sends SIGTERM to the app without a window, and returns its exit code. */
  async terminateHeadless() {
    const { app } = this.pids();
    const child = this.#children.find(({ pid }) => pid === app);
    child.kill();
    const [code] = await once(child, "exit");
    return code;
  }

  /** Starts a tray for applications' icons. */
  async showTray() {
    const tray = spawn(PYTHON, [resolveSibling("tray_host.py")], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#children.push(tray);
    let text = "";
    tray.stdout.on("data", (part) => (text += part));
    await until("the tray", () => text.includes("ready"));
  }

  /** Reads the file by which the command line finds the node. */
  #endpoint() {
    return JSON.parse(readFileSync(join(this.#folder, "control.json"), "utf8"));
  }

  /** Executes a command on the node, bypassing the window. */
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

  /** Reads the page of an agent at its address, as a browser does. */
  async visit(agent) {
    const { hostname: host, port } = new URL(this.#endpoint().url);
    const headers = { host: `${agent}.localhost:${port}` };
    const [response] = await once(get({ host, port, headers }), "response");
    return text(response);
  }

  /** Returns `true` once the node has removed its endpoint file. */
  isGone() {
    try {
      this.#endpoint();
      return false;
    } catch {
      return true;
    }
  }

  /** Returns the process ids of the node, and of the app that has started it. */
  pids() {
    const { pid } = this.#endpoint();
    return { node: pid, app: parentOf(pid) };
  }

  /** Kills the node, and removes the endpoint file that it leaves behind. */
  crashNode() {
    kill(this.pids().node);
    rmSync(join(this.#folder, "control.json"));
  }

  /** Returns the processes that render the pages of the app. */
  pages() {
    const pid = this.pids().app;
    return listDescendants(pid).filter((child) =>
      readProcessFile(child, "cmdline").includes("WebKitWebProcess"),
    );
  }

  /** Returns the processes that were started with the home of this desktop. */
  #processes() {
    const home = `XDG_DATA_HOME=${this.#env.XDG_DATA_HOME}`;
    return readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .filter((pid) =>
        readProcessFile(pid, "environ").split("\0").includes(home),
      )
      .map(Number);
  }

  /** Returns the proportional set size of the app, its node and its pages, in MiB. */
  proportionalMib() {
    const pid = this.pids().app;
    const kib = [pid, ...listDescendants(pid)].map((processId) => {
      const rollup = readFileSync(`/proc/${processId}/smaps_rollup`, "utf8");
      return Number(/^Pss:\s+(\d+) kB$/m.exec(rollup)[1]);
    });
    return kib.reduce((sum, size) => sum + size) / 1024;
  }

  /** Counts the panel windows on screen. */
  windows() {
    return Number(this.#x11("count"));
  }

  /** Presses the close button of the panel's window. */
  close() {
    this.#x11("close");
  }

  #x11(action) {
    const name = `Covey: ${this.#profile}`;
    return execFileSync(
      PYTHON,
      [resolveSibling("x11_window.py"), action, name],
      {
        encoding: "utf8",
      },
    );
  }

  async end() {
    // The driver would kill the app without a graceful leave.
    if (!this.isGone()) process.kill(this.#endpoint().pid);
    await until("the node has ended", () => this.isGone());
    for (const app of this.#apps) await app.end();
    for (const child of this.#children) {
      child.kill();
      if (child.exitCode === null && child.signalCode === null)
        await once(child, "exit");
    }
    // The driver does not always end the app that it started.
    await until("its processes have ended", () => {
      const remainingPids = this.#processes();
      for (const pid of remainingPids) kill(pid);
      return remainingPids.length === 0;
    });
    rmSync(this.#home, { recursive: true, force: true });
  }
}

/** Returns the descendants of the process `pid`. */
function listDescendants(pid) {
  const parents = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((name) => [Number(name), parentOf(name)]);
  const childPids = parents
    .filter(([, parent]) => parent === pid)
    .map(([child]) => child);
  return childPids.flatMap((child) => [child, ...listDescendants(child)]);
}

function parentOf(pid) {
  // The name is in parentheses and may hold spaces; the state and the parent follow.
  return Number(/\) \S (\d+)/.exec(readProcessFile(pid, "stat"))?.[1]);
}

/** Reads a file of a process in /proc. Returns an empty text if the process has ended. */
function readProcessFile(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}

function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process ended after it was listed.
  }
}
