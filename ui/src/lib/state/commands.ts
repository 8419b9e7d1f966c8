// Commands that the panel sends to the node. Each action ends in a notice of success or failure.

import { CommandFault } from "$lib/ipc/backend";
import {
  type AgentSpec,
  COMMANDS,
  type LockKey,
  type ProgramPolicy,
  type RemedyAction,
  type ReplicationScope,
  type Role,
} from "$lib/ipc/bindings";
import { backend } from "$lib/ipc/client";
import type { Args, CommandName, Commands, SpecDraft } from "$lib/ipc/protocol";
import { faultSentence } from "$lib/format/fault";
import { ROLES } from "$lib/format/node";
import { changeFor } from "$lib/format/setting";

import { parseRoute } from "./address";
import { appearance } from "./appearance.svelte";
import { awayQuestion } from "./away.svelte";
import { cluster, replicasOf } from "./cluster.svelte";
import { askToForce } from "./force.svelte";
import { notify } from "./notices.svelte";
import { go } from "./route.svelte";

export type Result<T> = { ok: true; value: T } | { ok: false; fault: CommandFault; text: string };

/** Commands that change state although the lowest role may run them. */
const OPEN_CHANGES: readonly CommandName[] = [
  "pairing.request",
  "pairing.withdraw",
  "pairing.confirm",
  "lobby.dial",
  "cluster.join",
  "cluster.leave",
  "node.rename",
  "node.label",
  "node.programs",
  "node.portable",
  "node.home",
  "setting.override",
];
/** Read-only commands that need a higher role. */
const GUARDED_READS: readonly CommandName[] = [
  "agent.state",
  "node.log",
  "data.files",
  "data.diff",
];
const CANCELLED = "Nothing was changed.";
const OBSERVING = "Nothing was changed: this panel only observes. The top bar ends that.";

function isChange(name: CommandName): boolean {
  const entry = COMMANDS.find((entry) => entry.name === name);
  if (GUARDED_READS.includes(name)) return false;
  return entry?.role !== "observer" || OPEN_CHANGES.includes(name);
}
/** Returns the name of the node with this id prefix. An error may carry only the first digits. */
const nodeNamed = (id: string): string =>
  cluster.nodes.find((node) => node.id.startsWith(id))?.name ?? id.slice(0, 8);

/** Executes a command, and returns its error as a value. */
export async function ask<Name extends CommandName>(
  name: Name,
  args: Args<Name>,
): Promise<Result<Commands[Name]["reply"]>> {
  if (appearance().observing && isChange(name)) {
    return { ok: false, fault: new CommandFault("observing", OBSERVING), text: OBSERVING };
  }
  const confirmed = awayQuestion.ask(name, args);
  if (confirmed !== undefined && !(await confirmed)) {
    return { ok: false, fault: new CommandFault("cancelled", CANCELLED), text: CANCELLED };
  }
  try {
    return { ok: true, value: await backend().call(name, args) };
  } catch (error) {
    const fault = CommandFault.from(error);
    return { ok: false, fault, text: faultSentence(fault, nodeNamed) };
  }
}

/** Executes a command, and shows the result in a notice, which offers `undo`. */
export async function runCommand<Name extends CommandName>(
  done: string,
  name: Name,
  args: Args<Name>,
  undo?: () => unknown,
): Promise<boolean> {
  let result = await ask(name, args);
  if (!result.ok && result.fault.code === "data_at_risk") {
    const title = COMMANDS.find((entry) => entry.name === name)?.title ?? name;
    if (!(await askToForce(title, result.fault))) return false;
    result = await ask(name, { ...args, force: true });
  }
  if (result.ok) notify("ok", done, undo);
  else if (result.fault.code !== "cancelled") notifyError(result);
  return result.ok;
}

/** Shows an error in a notice. */
export function notifyError({ text, fault }: { text: string; fault: CommandFault }): void {
  notify("bad", text, undefined, fault.code);
}

/** Applies the remedy of a problem: opens its page, or sends its command. */
export async function applyRemedy(label: string, action: RemedyAction): Promise<void> {
  if (action.command === "open") go(parseRoute(action.arguments.place));
  else await runCommand(`${label}: requested`, action.command, action.arguments);
}

export const stopAgent = (name: string): Promise<boolean> =>
  runCommand(`Stopping ${name}…`, "agent.stop", { name }, () => resumeAgent(name));
export const resumeAgent = (name: string): Promise<boolean> =>
  runCommand(`Starting ${name}…`, "agent.resume", { name }, () => stopAgent(name));
export const restartAgent = (name: string) =>
  runCommand(`Restarting ${name}…`, "agent.restart", { name });

/** Removes an agent; the undo starts it again from its specification, without its state. */
export async function removeAgent(name: string): Promise<boolean> {
  const [found, pin] = [await readAgentSpec(name), pinOf(name)];
  const start = (spec: AgentSpec) => () =>
    runCommand(`Starting ${name}…`, "agent.start", { spec, ...(pin ? { pin } : {}) });
  return runCommand(
    `${name} removed`,
    "agent.remove",
    { name },
    found.ok ? start(found.value) : undefined,
  );
}

/** Returns the preferred computer of an agent or of all its replicas; undefined if they differ. */
export function pinOf(name: string): string | null | undefined {
  const agent = cluster.agent(name);
  const pins = new Set((agent ? [agent] : replicasOf(cluster.agents, name)).map(({ pin }) => pin));
  return pins.size === 1 ? [...pins][0] : undefined;
}

export function moveAgent(name: string, to: string | null): Promise<boolean> {
  const where = to === null ? "any suitable computer" : cluster.nodeName(to);
  const pin = pinOf(name);
  const undo = pin === undefined ? undefined : () => moveAgent(name, pin);
  return runCommand(`${name} can run on ${where}`, "agent.move", { name, to }, undo);
}

/** Metrics that show the health of an agent. */
const AGENT_METRICS = [
  "agent_messages",
  "agent_mailbox",
  "agent_errors",
  "agent_latency_p95",
  "agent_cpu",
  "agent_memory",
] as const;

export const readAgentSpec = (name: string) => ask("agent.spec", { name });
export const readAgentMetrics = (agent: string) =>
  ask("metrics.get", { subject: { agent }, metrics: [...AGENT_METRICS], span_s: 3_600 });
export const readAgentMethods = (name: string) => ask("agent.methods", { name });
export const readAgentTools = (name: string) => ask("agent.tools", { name });
export const readAgentState = (name: string) => ask("agent.state", { name });
/** Starts an agent; with `folder`, its data begins as a copy of that folder of this computer. */
export function startAgent(spec: SpecDraft, pin: string | null, replace: boolean, folder = "") {
  const agent = { spec, ...(pin === null ? {} : { pin }) };
  return folder === ""
    ? ask("agent.start", { ...agent, replace })
    : ask("data.start", { ...agent, folder });
}
export const previewAgent = (spec: SpecDraft, pin: string | null) =>
  ask("agent.preview", { spec, ...(pin === null ? {} : { pin }) });
export const callAgent = (name: string, method: string, params: unknown) =>
  ask("agent.call", { name, method, params });
export const explainAgent = (name: string) => ask("agent.explain", { name });
export const readLogs = (args: Args<"agent.logs">) => ask("agent.logs", args);
export const readNodeLog = (node: string, search: string) =>
  ask("node.log", { node, ...(search === "" ? {} : { search }) });
export const readSettings = () => ask("setting.list", {});
/** Sets the log level of a node; null: the level of all nodes. */
export const setLogLevel = (
  { id, name }: { id: string; name: string },
  level: string | null,
  before: string | null,
): Promise<boolean> =>
  runCommand(
    level === null ? `${name} logs like all nodes` : `${name} logs from level ${level} on`,
    "setting.change",
    { changes: [changeFor("log.level", { node: id }, level)], queue: false },
    () => setLogLevel({ id, name }, before, level),
  );
export const readAgentLease = (name: string) => ask("agent.lease", { name });
export const whatIfLost = (node: string) => ask("node.what_if", { node });
export const previewRebalance = () => ask("rebalance.preview", {});
export const traceEvents = (correlation: string) => ask("event.trace", { correlation });
export const readEventStatistics = () => ask("event.statistics", {});
export const queryEvents = (filter: Args<"event.query">) => ask("event.query", filter);

/** Offers membership to a lone computer, whose user confirms with a click. */
export const addNearby = (node: string, name: string) =>
  runCommand(`${name} shows the offer to join`, "pairing.request", { node });
export const askToJoin = (node: string, name: string) =>
  runCommand(`Request sent to ${name}`, "pairing.request", { node });
export const withdraw = () => runCommand("Request cancelled", "pairing.withdraw", {});
export const confirmCode = () => runCommand("Code confirmed", "pairing.confirm", {});
export const accept = (node: string, role: Role, name: string) =>
  runCommand(`${name} joined`, "pairing.accept", { node, role });
export const refuse = (node: string, name: string) =>
  runCommand(`Request of ${name} declined`, "pairing.refuse", { node });
/** Answers a question to people; the first answer counts. */
export const answerQuestion = (question: number, answer: unknown) =>
  runCommand("Answer sent", "person.answer", { question, answer });
export const dial = (address: string) =>
  runCommand(`Connecting to ${address}…`, "lobby.dial", { address });
export const join = (link: string) => runCommand("Joining…", "cluster.join", { link });
export const leaveCluster = () => runCommand("Left the cluster", "cluster.leave", {});
export const readArchive = (id: number) => ask("archive.get", { id });
export const replayArchive = (id: number) => ask("archive.replay", { id });
export const createInvite = (role: Role, ttl_ms: number) => ask("invite.create", { role, ttl_ms });
export const revokeInvite = (id: string) => runCommand("Invite revoked", "invite.revoke", { id });
export function setRole(node: string, role: Role, name: string): Promise<boolean> {
  const before = cluster.nodeById.get(node)?.role ?? role;
  return runCommand(
    `${name} has the role ${ROLES[role].label}`,
    "member.role",
    { node, role },
    () => setRole(node, before, name),
  );
}
export const revokeMember = (node: string, name: string) =>
  runCommand(`${name} was removed from the cluster`, "member.revoke", { node });

export function renameNode(name: string): Promise<boolean> {
  const before = cluster.self?.name ?? name;
  return runCommand(`Renamed to ${name}`, "node.rename", { name }, () => renameNode(before));
}
export const cordonNode = (node: string, on: boolean, name: string): Promise<boolean> =>
  runCommand(on ? `${name} cordoned` : `${name} uncordoned`, "node.cordon", { node, on }, () =>
    cordonNode(node, !on, name),
  );
export const drainNode = (node: string, deadline_ms: number, name: string) =>
  runCommand(`Draining ${name}…`, "node.drain", { node, deadline_ms });
export const wakeNode = (node: string, name: string) =>
  runCommand(`Wake-up signal sent to ${name}`, "node.wake", { node });
export function labelNode(labels: Record<string, string>): Promise<boolean> {
  const before = cluster.self?.labels ?? labels;
  return runCommand("Labels saved", "node.label", { labels }, () => labelNode(before));
}
export const setPrograms = (programs: ProgramPolicy): Promise<boolean> =>
  runCommand(
    programs === "cluster"
      ? "Agents from other computers allowed"
      : "Agents from other computers blocked",
    "node.programs",
    { programs },
    () => setPrograms(programs === "cluster" ? "own" : "cluster"),
  );
export const setPortable = (portable: boolean): Promise<boolean> =>
  runCommand(
    `This computer is ${portable ? "portable" : "fixed"}`,
    "node.portable",
    { portable },
    () => setPortable(!portable),
  );
export const setHome = (home: boolean): Promise<boolean> =>
  runCommand(home ? "Network marked as home" : "Network forgotten", "node.home", { home }, () =>
    setHome(!home),
  );

export const revokeLease = (lock: LockKey, token: number, who: string) =>
  runCommand(`${lock.name} revoked from ${who}`, "lease.revoke", { lock, token });
export const breakBarrier = (barrier: string, generation: number) =>
  runCommand(`Barrier ${barrier} broken`, "barrier.break", { barrier, generation });
export const addToCounter = (counter: string, scope: ReplicationScope, by: number) =>
  ask("counter.add", { counter, scope, by });
export const removeCounter = (counter: string) =>
  runCommand(`${counter} removed`, "counter.remove", { counter });
export const makeVariable = (draft: Args<"variable.register">) => ask("variable.register", draft);
export const readVariable = (variable: string, scope: ReplicationScope) =>
  ask("variable.get", { variable, scope });
export const writeVariable = (args: Args<"variable.set">) => ask("variable.set", args);
export const removeVariable = (args: Args<"variable.remove">) => ask("variable.remove", args);
export const reopenDecision = (question: string) =>
  runCommand(`${question} reopened`, "decision.reopen", { question });
export const readRecovery = () => ask("coordination.recovery", {});
export const recoverGroup = () =>
  runCommand("Cluster recovered from this node", "coordination.recover", {});
