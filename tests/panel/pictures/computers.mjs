// Runs programs and nodes on the three computers of `sandbox.sh`.

import { execFile, spawn } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { promisify } from "node:util";

import { BINARY } from "../support/cluster.mjs";
import { waitForLeader } from "../support/seed.mjs";

const execute = promisify(execFile);

/** Options of `unshare` that hide the browser and the other computers from the charts of load. */
const OWN_PROCESSES = ["--pid", "--kill-child", "--mount-proc"];
/** The usual ports, which a node with `COVEY_HOME` does not take by itself. */
const PORTS = ["--lobby-port=4700", "--fabric-port=4701"];

class Computer {
  /** The `unshare` whose namespaces hold all processes of this computer. */
  #host;

  constructor(name) {
    this.name = name;
    this.home = `/srv/${name}`;
    this.socket = `unix://${this.home}/docker.sock`;
  }

  /** Returns the address of the panel, with the token. */
  get panel() {
    const { url, token } = JSON.parse(
      readFileSync(`${this.home}/covey/control.json`, "utf8"),
    );
    return `${url}/#token=${token}`;
  }

  get #env() {
    return {
      PATH: "/usr/local/bin:/usr/sbin:/usr/bin",
      HOME: this.home,
      TMPDIR: this.home,
      XDG_RUNTIME_DIR: this.home,
      COVEY_HOME: `${this.home}/covey`,
      COVEY_BIN: resolve(BINARY),
      COVEY_ADDRESS_SOCKET: `${this.home}/address/socket`,
      DOCKER_HOST: this.socket,
    };
  }

  /** Returns the arguments of `nsenter` that run `command` on this computer. */
  #enter(command) {
    const { pid } = this.#host;
    const namespaces = [
      `--target=${pid}`,
      "--net",
      "--mount",
      `--pid=/proc/${pid}/ns/pid_for_children`,
    ];
    return [...namespaces, "env", `--chdir=${import.meta.dirname}`, ...command];
  }

  /** Starts a program that runs until the sandbox ends. */
  spawn(...command) {
    spawn("nsenter", this.#enter(command), { env: this.#env, stdio: "ignore" });
  }

  /** Runs a shell script in this folder, with `covey` as a command. Returns its output. */
  async run(script, ...args) {
    const prelude = 'exec </dev/null; covey() { "$COVEY_BIN" "$@"; }';
    const command = ["sh", "-ec", `${prelude}\n${script}`, "sh", ...args];
    const { stdout } = await execute("nsenter", this.#enter(command), {
      env: this.#env,
    });
    return stdout;
  }

  /** Executes a command of the control interface. */
  async call(command, args = {}) {
    return JSON.parse(
      await this.run('covey api "$@"', command, JSON.stringify(args)),
    );
  }

  async start() {
    mkdirSync(this.home, { mode: 0o700, recursive: true });

    const network = `--net=/run/netns/${this.name}`;
    const node = [
      "tini",
      "--",
      resolve(BINARY),
      "node",
      "--name",
      this.name,
      ...PORTS,
    ];
    this.#host = spawn(
      "nsenter",
      [network, "unshare", ...OWN_PROCESSES, ...node],
      { env: this.#env, stdio: "ignore" },
    );

    await waitForLeader(this);
    this.id = (await this.call("node.list")).find((node) => node.this).id;
  }

  /** Cuts the cable and then kills the node, so that the others hear nothing of its end. */
  async cutPower() {
    await execute("ip", ["-n", "router", "link", "set", this.name, "down"]);
    this.#host.kill("SIGKILL");
  }

  /** Undoes `cutPower`, if it was called. */
  async restorePower() {
    await execute("ip", ["-n", "router", "link", "set", this.name, "up"]);
    if (this.#host.killed) await this.start();
  }
}

export const kitchen = new Computer("kitchen");
export const attic = new Computer("attic");
export const laptop = new Computer("laptop");
export const COMPUTERS = [kitchen, attic, laptop];
