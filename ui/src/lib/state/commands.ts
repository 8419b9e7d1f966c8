// Commands that the panel sends to the node. Each action ends in a notice of success or failure.

import { untrack } from "svelte";

import { CommandFault } from "$lib/ipc/backend";
import {
  COMMANDS,
  type LockKey,
  type Metric,
  type ProgramPolicy,
  type RemedyAction,
  type ReplicationScope,
  type Role,
} from "$lib/ipc/bindings";
import { backend } from "$lib/ipc/client";
import {
  type Args,
  type CommandName,
  type Commands,
  isChange,
  type SpecDraft,
} from "$lib/ipc/protocol";
import { faultSentence } from "$lib/format/fault";
import { moveWarning } from "$lib/format/volumes";
import { ROLES } from "$lib/format/node";
import { changeFor } from "$lib/format/setting";

import { parseRoute } from "./address";
import { appearance } from "./appearance.svelte";
import { awayQuestion } from "./away.svelte";
import { cluster, replicasOf } from "./cluster.svelte";
import { warnOfUnsentEdits } from "./edits";
import { askToForce } from "./force.svelte";
import { dismiss, notify, showProgress } from "./notices.svelte";
import {
  abandon,
  moving,
  type Operation,
  reportOutcome,
  restarting,
  runningNow,
  starting,
  stopping,
} from "./outcome";
import { go } from "./route.svelte";

export type Result<T> = { ok: true; value: T } | { ok: false; fault: CommandFault; text: string };

const UNANSWERED = "Could not be loaded: Covey did not answer in time.";
export const CANCELLED = "Nothing was changed.";
const OBSERVING =
  "Nothing was changed: this panel only observes. You can turn that off in the top bar.";

/** Commands whose reply may take minutes. */
const SLOW_COMMANDS: readonly CommandName[] = ["agent.rollback", "data.restore", "data.send"];

/** Returns the name of the node with this id prefix. An error may carry only the first digits. */
const nodeNameByPrefix = (id: string): string =>
  cluster.nodes.find((node) => node.id.startsWith(id))?.name ?? cluster.nodeName(id);

/** Executes a command, and returns its error as a value. `progress` is shown until the reply. */
export const tryCommand = <Name extends CommandName>(
  name: Name,
  args: Args<Name>,
  progress?: string,
) => tryCommandOn(undefined, name, args, progress);

/** Like {@link tryCommand}, on the computer `node`; without one, on this computer. */
export async function tryCommandOn<Name extends CommandName>(
  node: string | undefined,
  name: Name,
  args: Args<Name>,
  progress?: string,
): Promise<Result<Commands[Name]["reply"]>> {
  if (appearance().observing && isChange(name)) {
    return { ok: false, fault: new CommandFault("observing", OBSERVING), text: OBSERVING };
  }
  const confirmation = awayQuestion.ask(name, args);
  if (confirmation !== undefined && !(await confirmation)) {
    return { ok: false, fault: new CommandFault("cancelled", CANCELLED), text: CANCELLED };
  }

  const notice = progress === undefined ? undefined : showProgress(progress);
  try {
    const value = await (isOtherComputer(node)
      ? manage(node, name, args)
      : backend().call(name, args));
    if (name === "agent.restart" || name === "agent.resume") {
      void warnOfUnsentEdits((args as Args<"agent.restart">).name);
    }
    return { ok: true, value };
  } catch (error) {
    const fault = CommandFault.from(error);
    // A read changes nothing, so the warning of an unknown outcome does not apply.
    if (["no_answer", "stopping"].includes(fault.code) && !isChange(name)) {
      return { ok: false, fault, text: UNANSWERED };
    }
    return { ok: false, fault, text: faultSentence(fault, nodeNameByPrefix) };
  } finally {
    if (notice !== undefined) dismiss(notice);
  }
}

/** Our own id never changes, so an effect that sends a command must not depend on the status. */
export const isOtherComputer = (node: string | undefined): node is string =>
  node !== undefined && node !== untrack(() => cluster.status?.node);

async function manage<Name extends CommandName>(node: string, command: Name, args: Args<Name>) {
  const { reply } = await backend().call("node.manage", { node, command, arguments: args });
  return reply as Commands[Name]["reply"];
}

/**
 * Executes a command, and shows its outcome in a notice, which offers `undo`. `report` is the text
 * for a command that is complete with its reply, or else the operation to follow. Returns `true` as
 * soon as the command is accepted.
 */
export const runCommand = <Name extends CommandName>(
  report: string | Operation<Commands[Name]["reply"]>,
  name: Name,
  args: Args<Name>,
  undo?: () => unknown,
) => runCommandOn(undefined, report, name, args, undo);

/** Like {@link runCommand}, on the computer `node`; without one, on this computer. */
export async function runCommandOn<Name extends CommandName>(
  node: string | undefined,
  report: string | Operation<Commands[Name]["reply"]>,
  name: Name,
  args: Args<Name>,
  undo?: () => unknown,
): Promise<boolean> {
  const isSlow = typeof report !== "string" && SLOW_COMMANDS.includes(name);
  const progress = isSlow ? report.progress : undefined;

  let result = await tryCommandOn(node, name, args, progress);
  if (!result.ok && result.fault.code === "data_at_risk") {
    const title = COMMANDS.find((entry) => entry.name === name)?.title ?? name;
    if (!(await askToForce(title, result.fault))) return false;
    result = await tryCommandOn(node, name, { ...args, force: true }, progress);
  }

  if (!result.ok) notifyError(result);
  else if (typeof report === "string") notify("ok", report, undo);
  else void reportOutcome(report, result.value, undo);
  return result.ok;
}

/** Shows an error in a notice. A command that the user has cancelled is no error. */
export function notifyError({ text, fault }: { text: string; fault: CommandFault }): void {
  if (fault.code !== "cancelled") notify("bad", text, undefined, fault.code);
}

/** Notice for each decision about a waiting update. The problem shows how it goes on. */
const DECISIONS = {
  back: "Going back to the previous version",
  wait: "Waiting longer for the new version",
  keep: "Keeping the new version",
};

/** Applies the remedy of a problem: opens its page, or sends its command. */
export async function applyRemedy(label: string, action: RemedyAction): Promise<void> {
  // eslint-disable-next-line no-restricted-syntax -- Nothing is awaited before the navigation.
  if (action.command === "open") go(parseRoute(action.arguments.place));
  else if (action.command === "schedule.run") await runSchedule(action.arguments.name);
  else if (action.command === "agent.decide")
    await runCommand(DECISIONS[action.arguments.decision], "agent.decide", action.arguments);
  else if (action.command === "data.continue")
    await runCommand("Continuing without the missing computer", "data.continue", action.arguments);
  else await runCommand(operationOf(action) ?? `${label}: done`, action.command, action.arguments);
}

function operationOf(action: RemedyAction): Operation | undefined {
  if (action.command === "agent.restart") return restarting(action.arguments.name);
  if (action.command === "agent.move") return moving(action.arguments.name, action.arguments.to);

  const isStart =
    action.command === "agent.resume" ||
    action.command === "data.accept_loss" ||
    action.command === "data.restore" ||
    action.command === "data.send";
  return isStart ? starting(action.arguments.name) : undefined;
}

export const runSchedule = (name: string) => runCommand(runningNow(name), "schedule.run", { name });

export const stopAgent = (name: string): Promise<boolean> =>
  runCommand(stopping(name), "agent.stop", { name }, () => resumeAgent(name));
export const resumeAgent = (name: string): Promise<boolean> =>
  runCommand(starting(name), "agent.resume", { name }, () => stopAgent(name));
export const restartAgent = (name: string) =>
  runCommand(restarting(name), "agent.restart", { name });

export function removeAgent(name: string): Promise<boolean> {
  abandon(name);
  return runCommand(`${name} removed`, "agent.remove", { name }, () => undoRemoval(name));
}

/** Brings back a removed agent with its state or its files. */
export const undoRemoval = (name: string) =>
  runCommand(`${name} is back`, "agent.undo_remove", { name });

/** Returns the preferred computer of an agent or of all its replicas; undefined if they differ. */
export function pinOf(name: string): string | null | undefined {
  const agent = cluster.agent(name);
  const pins = new Set((agent ? [agent] : replicasOf(cluster.agents, name)).map(({ pin }) => pin));
  return pins.size === 1 ? [...pins][0] : undefined;
}

/** Returns the warning for a move of an agent or its replicas; empty if no data stays behind. */
export const moveWarningOf = (name: string): string =>
  moveWarning(cluster.agents.filter(({ id, replica_of }) => id === name || replica_of === name));

/** Returns the arguments of a move. A stack that is tied to others takes its group along. */
export function moveArguments(name: string, to: string | null) {
  const isTied = to !== null && cluster.agent(name)?.tied_to !== undefined;
  return { name, to, ...(isTied ? { group: true } : {}) };
}

export function moveAgent(name: string, to: string | null): Promise<boolean> {
  const pin = pinOf(name);
  const request = moveArguments(name, to);
  // Removing the pin of one stack would leave the others of its group where they are.
  const former = request.group ? (pin ?? cluster.agent(name)?.node) : pin;
  const undo = former === undefined ? undefined : () => moveAgent(name, former);
  if (to === null) {
    abandon(name);
    return runCommand(`${name} can run on any suitable computer`, "agent.move", { name, to }, undo);
  }

  const move = moving(name, to);
  const progress = [moveWarningOf(name), move.progress].filter(Boolean).join(" ");
  return runCommand({ ...move, progress }, "agent.move", request, undo);
}

export const readAgentSpec = (name: string) => tryCommand("agent.spec", { name });
export const readAgentSeries = (agent: string, metrics: readonly Metric[], spanS: number) =>
  tryCommand("metrics.get", { subject: { agent }, metrics: [...metrics], span_s: spanS });
export const readAgentServices = (name: string) => tryCommand("agent.services", { name });
export const readAgentTools = (name: string) => tryCommand("agent.tools", { name });
/** Starts an agent; with `folder`, its data begins as a copy of that folder of this computer. */
export function startAgent(
  spec: SpecDraft,
  pin: string | null,
  replace: boolean,
  folder: string,
  secrets: Record<string, string>,
) {
  const agent = {
    spec,
    ...(pin === null ? {} : { pin }),
    ...(Object.keys(secrets).length === 0 ? {} : { secrets }),
  };
  return folder === ""
    ? tryCommand("agent.start", { ...agent, replace })
    : tryCommand("data.start", { ...agent, folder });
}
export const packAgentFiles = (args: Args<"agent.pack">) => tryCommand("agent.pack", args);
export const previewAgent = (spec: SpecDraft, pin: string | null) =>
  tryCommand("agent.preview", { spec, ...(pin === null ? {} : { pin }) });
export const callAgent = (name: string, method: string, params: unknown) =>
  tryCommand("agent.call", { name, method, params });
export const explainAgent = (name: string) => tryCommand("agent.explain", { name });
export const readLogs = (args: Args<"agent.logs">) => tryCommand("agent.logs", args);
export const readNodeLog = (node: string, search: string) =>
  tryCommand("node.log", { node, ...(search === "" ? {} : { search }) });
export const readSettings = () => tryCommand("setting.list", {});
/**
 * Sets the log level of a node; null restores the cluster-wide level. The undo restores `previous`.
 */
export const setLogLevel = (
  { id, name }: { id: string; name: string },
  level: string | null,
  previous: string | null,
): Promise<boolean> =>
  runCommand(
    level === null ? `${name} logs like all computers` : `${name} logs from level ${level} on`,
    "setting.change",
    { changes: [changeFor("log.level", { node: id }, level)], queue: false },
    () => setLogLevel({ id, name }, previous, level),
  );
export const readAgentLease = (name: string) => tryCommand("agent.lease", { name });
export const whatIfLost = (node: string) => tryCommand("node.what_if", { node });
export const previewRebalance = () => tryCommand("rebalance.preview", {});
export const traceEvents = (correlation: string) => tryCommand("event.trace", { correlation });
export const readEventStatistics = () => tryCommand("event.statistics", {});
export const queryEvents = (filter: Args<"event.query">) => tryCommand("event.query", filter);

/** Offers membership to a lone computer, whose user confirms with a click. */
export const addNearby = (node: string, name: string) =>
  runCommand(`${name} shows the offer to join`, "pairing.request", { node });
export const askToJoin = (node: string, name: string) =>
  runCommand(`Request sent to ${name}`, "pairing.request", { node });
export const withdraw = () => runCommand("Request cancelled", "pairing.withdraw", {});
export const confirmCode = () => runCommand("Code confirmed", "pairing.confirm", {});
export const accept = (node: string, role: Role, name: string) =>
  runCommand(`${name} accepted`, "pairing.accept", { node, role });
export const refuse = (node: string, name: string) =>
  runCommand(`Request of ${name} declined`, "pairing.refuse", { node });
/** Answers a question to people; the first answer counts. */
export const answerQuestion = (question: number, answer: unknown) =>
  runCommand("Answer sent", "person.answer", { question, answer });
export const dial = (address: string) =>
  runCommand(`Connecting to ${address}…`, "lobby.dial", { address });
export const join = (link: string) => runCommand("Joining…", "cluster.join", { link });
export const leaveCluster = () => runCommand("Left the cluster", "cluster.leave", {});
export const readArchive = (id: number) => tryCommand("archive.get", { id });
export const replayArchive = (id: number) => tryCommand("archive.replay", { id });
export const createInvite = (role: Role, ttl_ms: number, reusable: boolean) =>
  tryCommand("invite.create", { role, ttl_ms, reusable });
export const revokeAllInvites = () =>
  runCommand("All invites and join keys revoked", "invite.revoke", { all: true });
export const revokeInvite = (id: string) => runCommand("Invite revoked", "invite.revoke", { id });
export function setRole(node: string, role: Role, name: string): Promise<boolean> {
  const previous = cluster.nodeById.get(node)?.role ?? role;
  return runCommand(
    `${name} has the role ${ROLES[role].label}`,
    "member.role",
    { node, role },
    () => setRole(node, previous, name),
  );
}
export const readSuccession = () => tryCommand("succession.get", {});
export const acceptSuccessor = (node: string, name: string) =>
  runCommand(`${name} is an admin on this computer`, "succession.accept", { node });
export const readExposure = (node: string) => tryCommand("member.exposure", { node });
export const removeLostMember = (node: string, name: string) =>
  runCommand(`${name} was removed from the cluster`, "member.revoke", { node, lost: true });
export const revokeMember = (node: string, name: string) =>
  runCommand(`${name} was removed from the cluster`, "member.revoke", { node });

/** Returns the member `node`, or else this computer. */
const memberOrSelf = (node: string | undefined) =>
  node === undefined ? cluster.self : cluster.nodeById.get(node);

export function renameNode(name: string, node?: string): Promise<boolean> {
  const previous = memberOrSelf(node)?.name ?? name;
  const undo = () => renameNode(previous, node);
  return runCommandOn(node, `Renamed to ${name}`, "node.rename", { name }, undo);
}
export const cordonNode = (node: string, on: boolean, name: string): Promise<boolean> =>
  runCommand(
    on ? `${name} takes no new agents` : `${name} takes agents again`,
    "node.cordon",
    { node, on },
    () => cordonNode(node, !on, name),
  );
export const drainNode = (node: string, deadline_ms: number, name: string) =>
  runCommand(`Moving the agents off ${name}…`, "node.drain", { node, deadline_ms });
export const startDrill = (node: string) =>
  runCommand("The drill has begun", "node.drill", { node });
export const replaceToken = () => runCommand("Access token replaced", "token.replace", {});
export const readMetricsToken = () => tryCommand("metrics.token", {});
export const stopNode = () => runCommand("Covey stops on this computer…", "node.stop", {});
export const readRetirement = (node: string) => tryCommand("node.retirement", { node });
export const retireNode = (node: string) => tryCommand("node.retire", { node });
export const wakeNode = (node: string, name: string) =>
  runCommand(`Wake-up signal sent to ${name}`, "node.wake", { node });
/** Names the person at a computer or a device, or removes the name if `name` is empty. */
export function namePerson(
  at: { node: string } | { device: string },
  name: string,
  previous: string,
): Promise<boolean> {
  const undo = () => namePerson(at, previous, name);
  if (name === "") return runCommand("Name removed", "person.name", at, undo);
  return runCommand("Name saved", "person.name", { ...at, name }, undo);
}

export function labelNode(labels: Record<string, string>, node?: string): Promise<boolean> {
  const previous = memberOrSelf(node)?.labels ?? labels;
  const undo = () => labelNode(previous, node);
  return runCommandOn(node, "Labels saved", "node.label", { labels }, undo);
}
const POLICY_NOTES = {
  cluster: "Agents from other computers allowed",
  confined: "Agents from other computers must be confined",
  own: "Agents from other computers blocked",
} as const satisfies Record<ProgramPolicy, string>;
export function setPrograms(programs: ProgramPolicy, node?: string): Promise<boolean> {
  const previous = memberOrSelf(node)?.programs ?? programs;
  const undo = () => setPrograms(previous, node);
  return runCommandOn(node, POLICY_NOTES[programs], "node.programs", { programs }, undo);
}
export function setPortable(portable: boolean, node?: string): Promise<boolean> {
  const computer = isOtherComputer(node) ? cluster.nodeName(node) : "This computer";
  const report = `${computer} is ${portable ? "portable" : "fixed"}`;
  const undo = () => setPortable(!portable, node);
  return runCommandOn(node, report, "node.portable", { portable }, undo);
}
export const allowManagement = (on: boolean): Promise<boolean> =>
  runCommand(
    on ? "Admins can manage this computer" : "Admins can no longer manage this computer",
    "node.allow_management",
    { on },
  );
export const setHome = (home: boolean): Promise<boolean> =>
  runCommand(home ? "Network marked as home" : "Network forgotten", "node.home", { home }, () =>
    setHome(!home),
  );

export const revokeLease = (lock: LockKey, token: number, holderName: string) =>
  runCommand(`${lock.name} revoked from ${holderName}`, "lease.revoke", { lock, token });
export const breakBarrier = (barrier: string, round: number) =>
  runCommand(`Barrier ${barrier} broken`, "barrier.break", { barrier, round });
export const addToCounter = (counter: string, scope: ReplicationScope, by: number) =>
  tryCommand("counter.add", { counter, scope, by });
export const removeCounter = (counter: string) =>
  runCommand(`${counter} removed`, "counter.remove", { counter });
export const makeVariable = (draft: Args<"variable.register">) =>
  tryCommand("variable.register", draft);
export const readVariable = (variable: string, scope: ReplicationScope) =>
  tryCommand("variable.get", { variable, scope });
export const writeVariable = (args: Args<"variable.set">) => tryCommand("variable.set", args);
export const removeVariable = (args: Args<"variable.remove">) =>
  tryCommand("variable.remove", args);
export const reopenDecision = (question: string) =>
  runCommand(`${question} reopened`, "decision.reopen", { question });
export const readRecovery = () => tryCommand("coordination.recovery", {});
export const recoverGroup = () =>
  runCommand("Cluster recovered from this computer", "coordination.recover", {});
