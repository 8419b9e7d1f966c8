// Labels and tones for the Raft group, locks and barriers.

import type {
  BarrierView,
  GroupView,
  LeaseHolder,
  NameLeaseView,
  LeaseView,
  LockKind,
  LockView,
  RecoveryPreview,
  RaftRole,
} from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count, pluralize } from "./number";
import { span } from "./time";

export const RAFT_ROLES = {
  leader: { label: "Leader", tone: "active" },
  voter: { label: "Voter", tone: "ok" },
  learner: { label: "Learner", tone: "idle" },
  outside: { label: "Not a member", tone: "warn" },
} as const satisfies Record<RaftRole, { label: string; tone: Tone }>;

/** Returns the status of the Raft group as this node sees it. */
export function groupStatus(group: GroupView): { label: string; tone: Tone } {
  if (group.stopped !== null) return { label: "Stopped on this computer", tone: "bad" };
  if (group.voters_needed === 0) return { label: "Joining", tone: "moving" };
  if (group.voters_reachable < group.voters_needed) return { label: "No quorum", tone: "bad" };
  if (group.leader === null) return { label: "Electing a leader", tone: "moving" };
  return { label: "Consensus: healthy", tone: "ok" };
}

/** Explains the state of the group and its consequences. */
export function groupSentence(group: GroupView): string {
  if (group.stopped !== null) {
    return `Cannot write the log on this computer: ${group.stopped}. Check the disk, then restart Covey.`;
  }
  if (group.voters_needed === 0) {
    return "The leader adds this computer within seconds.";
  }
  if (group.voters_reachable < group.voters_needed) {
    return `${count(group.voters_reachable)} of the ${count(group.voters_needed)} voters needed for a majority are reachable. Locks, counters and variables are read-only until another returns. Agents keep running.`;
  }
  if (group.leader === null) return "This takes about a second.";
  const voters = group.members.filter(({ role }) => ["leader", "voter"].includes(role));
  return `Quorum: ${count(group.voters_needed)} of ${pluralize(voters.length, "voter")}`;
}

/**
 * Kinds of lease that a user may revoke. Only nodes acquire and release the leases of exclusive
 * agents and names.
 */
export type RevocableLockKind = Exclude<LockKind, "agent" | "names">;

/** Texts for each kind of lock. */
export const LOCK_TEXTS = {
  lock: {
    title: "Lock",
    holder: "Held by",
    token: "Token",
    action: "Revoke",
    none: "No locks held. A lock has one holder at a time:",
    hint: "covey coordination lock acquire NAME",
  },
  election: {
    title: "Election",
    holder: "Led by",
    token: "Term",
    action: "Depose",
    none: "No elected leaders. An election has one leader at a time:",
    hint: "covey coordination election campaign NAME",
  },
  semaphore: {
    title: "Semaphore",
    holder: "Held by",
    token: "Token",
    action: "Revoke",
    none: "No permits held. A semaphore limits the number of holders:",
    hint: "covey coordination semaphore acquire NAME PERMITS",
  },
} as const satisfies Record<RevocableLockKind, Record<string, string>>;

/** Formats a holder or waiter with its node. */
export function formatHolder(
  { session, node }: LeaseHolder,
  nodeName: (id: string) => string,
): string {
  return `${session} on ${nodeName(node)}`;
}

/**
 * Returns the table row of a lease. Only the first lease of a lock shows the length of the queue.
 */
export function leaseRow(
  { lock, permits, queue }: LockView,
  { holder, token }: LeaseView,
  leaseIndex: number,
  nodeName: (id: string) => string,
): string[] {
  return [
    lock.kind === "semaphore" ? `${lock.name} (${count(permits)})` : lock.name,
    formatHolder(holder, nodeName),
    leaseIndex === 0 ? count(queue.length) : "",
    count(token),
  ];
}

/** Describes the effect of revoking a lease. */
export function revokeSentence(
  { lock, queue }: LockView,
  { holder, token }: LeaseView,
  nodeName: (id: string) => string,
): string {
  const holderText = formatHolder(holder, nodeName);
  const [next] = queue;
  const lossText =
    lock.kind === "election"
      ? `${holderText} no longer leads ${lock.name}, and term ${count(token)} is rejected.`
      : `${holderText} loses ${lock.name}, and token ${count(token)} is rejected.`;
  const queueText =
    next === undefined ? "The queue is empty." : `Next: ${formatHolder(next, nodeName)}.`;
  return `${lossText} It learns this with its next request; unfenced work continues. ${queueText}`;
}

/** Returns the rows of an exclusive agent's lease: its node and the remaining time. */
export function agentRows(view: LockView, nodeName: (id: string) => string): string[][] {
  return view.leases.map(({ holder, token, lease_ms }) => [
    view.lock.name,
    nodeName(holder.node),
    span(lease_ms),
    count(token),
  ]);
}

/** Returns the row of a name lease: its node and the remaining time. */
export function nameRow(
  { name, node, holder, token }: NameLeaseView,
  locks: LockView[],
  nodeName: (id: string) => string,
): string[] {
  const nodeLock = locks.find(({ lock }) => lock.kind === "names" && lock.name === node);
  const [nodeLease] = nodeLock?.leases ?? [];
  return [
    name,
    holder === null ? nodeName(node) : `${holder} on ${nodeName(node)}`,
    nodeLease === undefined ? "–" : span(nodeLease.lease_ms),
    count(token),
  ];
}

/** Returns the row of a barrier: participants that arrived, and the last outcome. */
export function barrierRow(view: BarrierView, nodeName: (id: string) => string): string[] {
  const arrivals = `${count(view.arrived.length)} of ${count(view.parties)}`;
  return [view.name, arrivals, describeLastOutcome(view, nodeName)];
}

function describeLastOutcome({ last }: BarrierView, nodeName: (id: string) => string): string {
  if (last === null) return "–";
  if (last === "opened") return "Opened";
  const { by, cause } = last.broken;
  const holderText = formatHolder(by, nodeName);
  return cause === "timed_out" ? `Timed out: ${holderText}` : `Broken by ${holderText}`;
}

/** Lists what a forced recovery keeps and loses. */
export function recoveryEffects(
  { lost, revision, unconfirmed }: RecoveryPreview,
  nodeName: (id: string) => string,
): string[] {
  const voters = lost.map(nodeName).join(", ");
  const keptText = `Kept: ${pluralize(revision, "change")} on this computer`;
  return [
    unconfirmed === 0 ? `${keptText}.` : `${keptText}, ${count(unconfirmed)} of them unconfirmed.`,
    `Lost: changes that ${voters} acknowledged while this computer was offline.`,
    "Computers that return adopt this state. Changes that only they hold are archived on their disks.",
  ];
}
