// Formatting of agents: runtime, address, status and exit.

import type {
  AgentKind,
  AgentTraffic,
  AgentView,
  ExitReason,
  AgentPhase,
  PlacementStrategy,
  RestartPolicy,
  Runtime,
} from "$lib/ipc/bindings";
import { isOnOtherDevice } from "$lib/ipc/device";

import { memory, pluralize } from "./number";
import { coarseSpan, span } from "./time";

export type Tone = "ok" | "active" | "warn" | "bad" | "moving" | "idle";

/** Memory limit above the memory of any machine. */
export const UNLIMITED_MIB = 1_048_576;

/** Status shown for an agent: the health that the node computed, refined by the phase. */
export type AgentStatus = AgentPhase | "stopped" | "unplaced" | "unhealthy";

type StatusFields = Pick<AgentView, "health" | "phase" | "should_run"> &
  Partial<Pick<AgentView, "last_exit">>;

export function statusOf(agent: StatusFields): AgentStatus {
  if (hasEndedWithError(agent)) return "failed";
  if (agent.health === "unhealthy") return agent.phase === "failed" ? "failed" : "unhealthy";
  if (agent.health === "waiting") return "unplaced";
  if (agent.health === "starting" && agent.phase === "running") return "starting";
  if (agent.phase !== null && (agent.should_run || agent.phase === "stopping")) return agent.phase;
  return agent.should_run ? "unplaced" : "stopped";
}

/** An agent that is never restarted has the phase `finished` after an error, too. */
function hasEndedWithError({ phase, last_exit: exit }: StatusFields): boolean {
  if (phase !== "finished" || !exit) return false;
  return exit.reason.kind === "exited" ? exit.reason.code !== 0 : exit.reason.kind !== "stopped";
}

/** Returns `true` for an agent that has ended and is no longer meant to run. */
export function canResume(agent: StatusFields): boolean {
  return hasEndedWithError(agent) ? !agent.should_run : statusOf(agent) === "stopped";
}

/** Returns `true` for an agent that does not run until the user starts it again. */
export function isIdle(agent: StatusFields): boolean {
  return ["stopped", "finished", "failed"].includes(statusOf(agent));
}

/** Returns `true` if a stop has an effect. Covey may keep restarting a failed agent. */
export function canStop(agent: StatusFields): boolean {
  if (hasEndedWithError(agent)) return false;
  return !isIdle(agent) || statusOf(agent) === "failed";
}

export const STATUSES = {
  running: { label: "Running", tone: "ok" },
  starting: { label: "Starting", tone: "moving" },
  migrating: { label: "Moving", tone: "moving" },
  arriving: { label: "Arriving", tone: "moving" },
  backing_off: { label: "Restarting", tone: "warn" },
  stopping: { label: "Stopping", tone: "moving" },
  finished: { label: "Finished", tone: "idle" },
  unhealthy: { label: "Unhealthy", tone: "bad" },
  failed: { label: "Failed", tone: "bad" },
  stopped: { label: "Stopped", tone: "idle" },
  unplaced: { label: "Waiting", tone: "warn" },
} as const satisfies Record<AgentStatus, { label: string; tone: Tone }>;

export function runtimeLabel(runtime: Runtime): string {
  if (runtime.kind === "builtin") return runtime.agent;
  if (runtime.kind === "endpoint") return runtime.url ?? `port ${runtime.port}`;
  if (runtime.kind === "program") return programName(runtime.command);
  const services = Object.entries(runtime.services);
  return services.map(([name, { image }]) => (runtime.standalone ? image : name)).join(", ");
}

export const KINDS = {
  stack: "Stack",
  web: "Web service",
  tcp: "TCP service",
  model: "Model server",
  mcp: "MCP server",
  container: "Container",
  program: "Program",
  builtin: "Built-in",
} as const satisfies Record<ShownKind, string>;

/** Kind of an agent as people see it. */
export type ShownKind = AgentKind | "stack";

/** Returns the kind that is shown: a stack is a stack, whatever its ports serve. */
export const kindOf = ({ kind, runtime }: Pick<AgentView, "kind" | "runtime">): ShownKind =>
  runtime.kind === "project" && !runtime.standalone ? "stack" : kind;

const DAY_MS = 86_400_000;
const IDLE = "up, no requests";

/** Returns the one figure that the owner of an agent cares for, or else its uptime or status. */
export function keyFigure(
  agent: StatusFields & Pick<AgentView, "kind" | "traffic" | "since">,
  now: number,
): string {
  const status = statusOf(agent);
  if (status !== "running") return STATUSES[status].label.toLowerCase();
  const figure = trafficFigure(agent.kind, agent.traffic ?? {});
  if (figure !== undefined) return figure;
  if (agent.since === null) return "running";
  const days = Math.floor((now - agent.since) / DAY_MS);
  return `up ${days > 0 ? pluralize(days, "day") : coarseSpan(now - agent.since)}`;
}

/** Returns what an agent does for its clients; undefined while it is idle. */
export function activityOf({
  kind,
  traffic = {},
}: Pick<AgentView, "kind" | "traffic">): string | undefined {
  const figure = trafficFigure(kind, traffic);
  return figure === IDLE ? undefined : figure;
}

function trafficFigure(kind: AgentKind, traffic: AgentTraffic): string | undefined {
  const { requests_per_min: requests, connections = 0, tokens_per_s: tokens, tools } = traffic;
  if (tokens !== undefined) return `${pluralize(tokens, "token")}/s`;
  if (tools !== undefined) return pluralize(tools, "tool");
  if (traffic.is_partial) return undefined;
  if (requests) return `${pluralize(requests, "request")}/min`;
  if (connections > 0) return kind === "model" ? "answering" : pluralize(connections, "connection");
  // A TCP service without counted connections may have clients on its own computer.
  return requests === 0 ? IDLE : undefined;
}

/**
 * Returns the distinctive part of a command: `python3 agent.py` → `agent.py`, `sh -c 'exec x'` →
 * `exec x`.
 */
function programName(command: readonly string[]): string {
  const [, option, text] = command;
  if (option === "-c" && text !== undefined) return text;
  const script = command.slice(1).find((part) => !part.startsWith("-"));
  return (script ?? command[0] ?? "program").split("/").at(-1) ?? "program";
}

/** Returns `true` for agents that answer calls. Programs without JSON-RPC only write a log. */
export function acceptsMessages(runtime: Runtime): boolean {
  if (runtime.kind === "endpoint" || runtime.kind === "project") return false;
  return runtime.kind === "builtin" || runtime.stdio === "json_rpc";
}

/** Returns `true` for servers of the Model Context Protocol, whose methods are tools. */
export function servesMcp({
  kind,
  runtime,
  ports,
}: Pick<AgentView, "runtime" | "ports"> & Partial<Pick<AgentView, "kind">>): boolean {
  const isServer = kind === "mcp" || (runtime.kind === "program" && runtime.stdio === "mcp");
  return isServer || ports.some(({ protocol }) => protocol === "mcp");
}

/** Returns `true` for a compose stack without replicas, which can have its own IP address. */
export function isSingleStack({
  runtime,
  replica_of,
}: Pick<AgentView, "runtime" | "replica_of">): boolean {
  return runtime.kind === "project" && !runtime.standalone && replica_of === null;
}

export type AgentAddress = { host: string; url: string };

declare global {
  /** Port of the panel. The desktop window sets it, because the URL of its page has none. */
  var coveyPort: number | undefined;
}

/**
 * Returns the host and port at which every computer reaches the agent `name`. The port is that of
 * the panel.
 */
export function hostOf(name: string, port = String(globalThis.coveyPort ?? location.port)): string {
  return `${name}.localhost${port === "" ? "" : `:${port}`}`;
}

/** Converts an address from the node, which is a URL or `HOST:PORT`. */
export function addressFromUrl(url: string): AgentAddress {
  return { host: url.replace(/^https?:\/\//u, ""), url };
}

/**
 * Returns the address of an agent under the domain or at a virtual IP address. Without one, it is
 * the address of its web service, or else of its first TCP port. Replicas share the address.
 */
export function addressOf(
  agent: Pick<AgentView, "id" | "replica_of" | "ports" | "remote_ports" | "address">,
  port?: string,
): AgentAddress | undefined {
  if (agent.address !== undefined) return addressFromUrl(agent.address);

  const { id, replica_of, ports, remote_ports = [] } = agent;
  if (ports.length === 0) return undefined;
  // Names under `localhost` lead nowhere on a paired device.
  if (port === undefined && isOnOtherDevice()) {
    const address = lanAddressOf({ id, replica_of, ports });
    // The panel has no port under the domain, where a device may lack the cluster's certificate.
    if (address?.url.startsWith("http:") !== true || location.port === "") return address;
    const host = `${replica_of ?? id}.local:${location.port}`;
    return { host, url: `https://${host}` };
  }
  if (ports.every(({ protocol }) => protocol === "tcp")) {
    const local = ports.find(({ number }) => !remote_ports.includes(number ?? 0));
    if (local === undefined) return undefined;
    const host = `localhost:${local.number ?? ""}`;
    return { host, url: host };
  }
  const host = hostOf(replica_of ?? id, port);
  return { host, url: `http://${host}` };
}

/** Returns the URL of an agent's web page. TCP and MCP servers have none. */
export function webPageOf(
  agent: Pick<AgentView, "id" | "replica_of" | "runtime" | "ports" | "address">,
): string | undefined {
  const url = addressOf(agent)?.url;
  return url?.startsWith("http") && !servesMcp(agent) ? url : undefined;
}

/** Port at which computers serve agents to their network. */
const LAN_PORT = 4_703;

/** Address for phones and other devices on the network, if the agent is open to them. */
export function lanAddressOf({
  id,
  replica_of,
  ports,
}: Pick<AgentView, "id" | "replica_of" | "ports">): AgentAddress | undefined {
  const open = ports.filter(({ reach }) => reach === "lan");
  const name = replica_of ?? id;
  // A name with a namespace is no host name.
  if (open.length === 0 || name.includes("/")) return undefined;
  const isWeb = open.some(({ protocol }) => protocol !== "tcp");
  const host = `${name}.local:${isWeb ? LAN_PORT : (open[0]?.number ?? "")}`;
  return { host, url: isWeb ? `http://${host}` : host };
}

/** Describes the effect of preferring the computer `node`; null: no preference. */
export function pinSentence(node: string | null, strategy?: PlacementStrategy): string {
  if (node === null) return "Covey picks a computer, and moves the agent if that computer is lost.";
  const preferenceText = `Runs on ${node} while ${node} is online`;
  if (strategy === undefined) return `${preferenceText}.`;
  return strategy === "pinned"
    ? `${preferenceText}, and waits otherwise.`
    : `${preferenceText}, and continues elsewhere if it is lost.`;
}

/** Describes the effect of a stop, for its confirmation. */
export const stopEffect = (subject: string): string =>
  `Stops ${subject}. Calls fail until it resumes.`;

/** Describes the effect of a restart. */
export const restartEffect = (subject: string): string =>
  `Restarts ${subject}. Waiting messages are rejected, and state in memory is lost unless it is kept.`;

const EXITS = {
  stopped: () => "stopped",
  exited: ({ code }) => `exited with code ${code}`,
  killed: ({ signal }) => `${SIGNALS[signal] ?? "killed"} (signal ${signal})`,
  cannot_run: ({ error }) => `cannot run: ${error}`,
  not_started: ({ error }) => `failed to start: ${error}`,
  unhealthy: ({ port, error }) => `failed the health check of port ${port}: ${error}`,
  over_memory: ({ used_mib, limit_mib }) =>
    `used ${memory(used_mib)} of memory, above its limit of ${memory(limit_mib)}`,
  over_time: ({ limit_ms }) => `no response within ${span(limit_ms)}`,
  stop_timeout: ({ after_ms }) => `killed after ${span(after_ms)}: it did not stop in time`,
} satisfies { [K in ExitReason["kind"]]: (reason: Extract<ExitReason, { kind: K }>) => string };

/** Meanings of the common signals: SIGINT, SIGABRT, SIGKILL, SIGSEGV and SIGTERM. */
const SIGNALS: Record<number, string> = {
  2: "interrupted",
  6: "aborted",
  9: "ended by force",
  11: "crashed with a memory error",
  15: "told to stop",
};

export function exitSentence(reason: ExitReason): string {
  return (EXITS[reason.kind] as (reason: ExitReason) => string)(reason);
}

/** Cause of an exit, without the remedy that may follow it. */
export function exitCause(reason: ExitReason): string {
  const sentence = reason.kind === "cannot_run" ? reason.error : exitSentence(reason);
  return sentence.replace(/; .*/s, "");
}

export const POLICIES = {
  permanent: "always",
  transient: "on failure",
  temporary: "never",
} as const satisfies Record<RestartPolicy, string>;

export function restartSentence({ restart: rule, group }: AgentView): string {
  if (rule.policy === "temporary") return "Never restarts";
  if (rule.policy === "transient" && rule.max_restarts === 0) return "Does not restart on failure";
  const limitText = `up to ${pluralize(rule.max_restarts, "time")} in ${span(rule.window_ms)}`;
  const suffix = rule.policy === "permanent" && group === undefined ? ", then every 10 s" : "";
  return `Restarts ${POLICIES[rule.policy]}, ${limitText}${suffix}`;
}
